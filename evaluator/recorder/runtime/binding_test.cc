#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

#include "common/suite/launcher_signature.h"
#include "evaluator/recorder/core/record_request.h"
#include "evaluator/recorder/runtime/entry_binding.h"

namespace warpsmith::recorder {
namespace {

using testing::EndsWith;
using testing::HasSubstr;

// The task multiplies a (m, k) by b (k, n), with m = 2, k = 3 and n = 5.
Task ProductTask() {
  Task task;
  task.inputs = {{.name = "a", .shape = {"m", "k"}}, {.name = "b", .shape = {"k", "n"}}};
  task.outputs = {{.name = "c", .shape = {"m", "n"}}};
  task.host_cases = {{.dims = {{"m", 2}, {"k", 3}, {"n", 5}}}};
  return task;
}

// The task maps x (n, d) to y, with n = 4 and d = 6.
Task RowTask(std::vector<ScalarSpec> scalars = {}) {
  Task task;
  task.inputs = {{.name = "x", .shape = {"n", "d"}}};
  task.scalars = std::move(scalars);
  task.outputs = {{.name = "y", .shape = {"n", "d"}}};
  task.host_cases = {{.dims = {{"n", 4}, {"d", 6}}}};
  return task;
}

// Returns the arguments, with buffers by name, or the error's message.
template <typename... Parameters>
std::string Bound(const Task& task, const char* names) {
  const WarpsmithEntryParameter parameters[] = {WarpsmithDescribe<Parameters>()...};
  const RecordRequest request = MakeRecordRequest(task, task.host_cases[0].dims, {}).value();
  const auto binding =
      BindEntry({"solve", names, parameters, sizeof...(Parameters), nullptr}, request);
  if (!binding) return binding.error().message;
  std::string text;
  for (size_t i = 0; i < sizeof...(Parameters); ++i) {
    const auto& [integer, real] = binding->arguments[i];
    std::string word = testing::PrintToString(
        parameters[i].kind == WarpsmithEntryParameter::kReal ? real : static_cast<double>(integer));
    for (const AddressedBuffer& buffer : request.buffers)
      if (buffer.address == static_cast<uint64_t>(integer)) word = buffer.spec.name;
    if (binding->shape_parameter == static_cast<int>(i))
      word = "shape[" + std::to_string(binding->shape.size()) + " bytes]";
    text += (i == 0 ? "" : " ") + word;
  }
  return text;
}

using In = const float*;
using Out = float*;

TEST(EntryBinding, BindsByNameInAnyOrder) {
  EXPECT_EQ((Bound<In, In, Out, int, int, int>(ProductTask(), "A,B,C,M,N,K")), "a b c 2 5 3");
  EXPECT_EQ((Bound<size_t, Out, In, In, long, unsigned>(ProductTask(), "k,d_c,b_ptr,a,n,m")),
            "3 c b a 5 2");
}

TEST(EntryBinding, PrefersAnExactNameToOneInAnotherCase) {
  Task task = RowTask();
  task.inputs[0].shape = task.outputs[0].shape = {"n", "N"};
  task.host_cases[0].dims = {{"n", 4}, {"N", 6}};
  EXPECT_EQ((Bound<In, Out, int, int>(task, "x,y,N,n")), "x y 6 4");
}

TEST(EntryBinding, BindsOtherNamesInOrder) {
  EXPECT_EQ((Bound<Out, Out, Out, int, int, int>(ProductTask(), "p,q,r,,inner,cols")),
            "a b c 2 3 5");
  EXPECT_EQ((Bound<In, In, Out, int, int, int>(ProductTask(), "p,q,r,rows,n,k")), "a b c 2 5 3");
}

TEST(EntryBinding, UsesConstToFindAnOutputThatComesFirst) {
  EXPECT_EQ((Bound<Out, In, In, int, int, int>(ProductTask(), "out,p,q,m,k,n")), "c a b 2 3 5");
}

TEST(EntryBinding, PassesTheElementCountForASingleSize) {
  EXPECT_EQ((Bound<In, Out, int, CUstream_st*>(RowTask(), "input,output,N,stream")), "x y 24 0");
  EXPECT_EQ((Bound<In, Out, size_t>(RowTask(), "input,output,num_elements")), "x y 24");
  EXPECT_EQ((Bound<In, Out, int>(RowTask(), "input,output,d")), "x y 6");
}

TEST(EntryBinding, BindsScalarsWhereLeetGpuAndTensaraPutThem) {
  const Task task = RowTask(
      {{.name = "window", .dtype = Dtype::kInt32, .value = 9}, {.name = "slope", .value = 0.5}});
  EXPECT_EQ((Bound<In, int, float, Out, size_t, size_t>(task, "in,size,alpha,out,rows,cols")),
            "x 9 0.5 y 4 6");
  EXPECT_EQ((Bound<In, Out, int, int, int, double>(task, "in,out,rows,cols,w,alpha")),
            "x y 4 6 9 0.5");
  EXPECT_EQ((Bound<In, int, Out, const size_t*, size_t>(task, "in,dim,out,shape,ndim")),
            "x 9 y shape[16 bytes] 2");
  EXPECT_EQ((Bound<In, int, Out, size_t>(task, "in,w,out,n")), "x 9 y 24");
}

TEST(EntryBinding, BindsABufferThatIsUpdatedInPlaceOnce) {
  Task task = RowTask();
  task.outputs[0].name = "x";
  EXPECT_EQ((Bound<Out, int, int>(task, "data,rows,cols")), "x 4 6");
  EXPECT_EQ(LauncherSignature(task), "extern \"C\" void solve(float* x, int64_t n, int64_t d)");
  EXPECT_THAT((Bound<In, int, int>(task, "x,n,d")), EndsWith(LauncherSignature(task)));
}

TEST(EntryBinding, RejectsAMismatchWithTheExpectedSignature) {
  const Task task = RowTask({{.name = "eps", .value = 1}});
  const std::string expected =
      "extern \"C\" void solve(const float* x, float* y, int64_t n, int64_t d, float eps)";
  EXPECT_EQ(LauncherSignature(task), expected);
  const std::pair<std::string, const char*> failures[] = {
      {Bound<In, In, Out, int>(task, "x,w,y,n"), "pointers ('w') do not match"},
      {Bound<const double*, Out>(task, "x,y"), "'x' points at double, but the buffer 'x' holds"},
      {Bound<In, In>(task, "p,q"), "'q' points at const, but 'y' is an output"},
      {Bound<In, Out, int>(task, "x,y,cols"), "integers ('cols') do not match"},
      {Bound<In, Out, int, int>(task, "x,y,rows,N"), "'rows' is ambiguous"},
      {Bound<In, Out, float, float>(task, "x,y,lo,hi"), "('lo', 'hi') do not match"},
      {Bound<In, Out, std::string>(task, "x,y,"), "parameter 3 is not a pointer"},
  };
  for (const auto& [message, reason] : failures) {
    EXPECT_THAT(message, HasSubstr(reason));
    EXPECT_THAT(message, EndsWith("Expected: " + expected));
  }
}

TEST(EntryBinding, RejectsASizeThatItsTypeCannotHold) {
  Task task = RowTask();
  task.host_cases[0].dims = {{"n", 1 << 16}, {"d", 1 << 15}};
  EXPECT_THAT((Bound<In, Out, int>(task, "x,y,N")), HasSubstr("cannot hold the element count"));
}

TEST(LauncherSignature, ListsDimensionsInOrderOfFirstUse) {
  Task task = ProductTask();
  task.outputs[0].shape = {"m", "n / stride"};
  task.host_cases[0].dims.insert({{"stride", 1}, {"groups", 1}});
  EXPECT_THAT(DimensionOrder(task), testing::ElementsAre("m", "k", "n", "stride", "groups"));
}

}  // namespace
}  // namespace warpsmith::recorder
