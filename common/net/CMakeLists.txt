warpsmith_library(frames SRCS frame_socket.cc DEPS base)
warpsmith_test(frames_test PARSES THREADED SRCS frame_socket_test.cc DEPS frames)

# frames and the network; what only talks to its parent links frames alone.
warpsmith_library(net
  SRCS connection_guard.cc key_revocation.cc local_admission.cc peer_user.cc send_backlog.cc this_host.cc zmq_transport.cc
  DEPS base frames fmt::fmt PkgConfig::zmq)
warpsmith_test(net_test PARSES SERVICE SRCS peer_user_test.cc send_backlog_test.cc zmq_transport_test.cc DEPS net)
