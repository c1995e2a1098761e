warpsmith_library(frames SRCS frame_socket.cc DEPS base)
warpsmith_test(frames_test PARSES THREADED SRCS frame_socket_test.cc DEPS frames)

warpsmith_library(this_host SRCS this_host.cc DEPS base)
warpsmith_library(http_listener SRCS http_listener.cc DEPS base fmt::fmt)

# frames and the network; what only talks to its parent links frames alone.
warpsmith_library(net
  SRCS connection_guard.cc key_revocation.cc local_admission.cc peer_user.cc send_backlog.cc zmq_transport.cc
  DEPS base frames this_host fmt::fmt PkgConfig::zmq)
warpsmith_test(net_test PARSES SERVICE SRCS http_listener_test.cc peer_user_test.cc send_backlog_test.cc zmq_transport_test.cc
  DEPS http_listener net)
