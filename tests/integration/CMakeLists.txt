# What `warpsmith eval` compiles is kept here, not in the user's own folder.
set(cache ENVIRONMENT XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache)

# Whole programs together, on the host device. The GPU machine runs the same list with --device cuda.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Evaluation.EndsAsTheListSaysOnTheHostDevice
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/evaluation/check.py
            --warpsmith $<TARGET_FILE:warpsmith> --device host)
  set_tests_properties(Evaluation.EndsAsTheListSaysOnTheHostDevice PROPERTIES
    LABELS "integration,timed" TIMEOUT 300 RUN_SERIAL TRUE ${cache})
endif()

# A kernel engineer's own: replay of a failure, comparison, a file that is watched.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(eval_test ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/eval_test.py $<TARGET_FILE:warpsmith>)
  add_test(NAME Eval.ServesWhoWritesByHand COMMAND ${eval_test} Eval)
  add_test(NAME Eval.ComparesCandidates COMMAND ${eval_test} Comparisons)
  set_tests_properties(Eval.ServesWhoWritesByHand PROPERTIES LABELS integration TIMEOUT 300 ${cache})
  set_tests_properties(Eval.ComparesCandidates PROPERTIES LABELS timed TIMEOUT 300 RUN_SERIAL TRUE ${cache})
endif()

add_test(NAME Quickstart.ChoosesItsRunAndComputesTheGain
  COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/quickstart_test.py)
set_tests_properties(Quickstart.ChoosesItsRunAndComputesTheGain PROPERTIES TIMEOUT 600)

# PyTorch's compiler makes a package of a reference, and a confirmation times against it.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Baselines.AreCompiledAndTimedOnTheHostDevice
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/baselines/check.py
            --warpsmith $<TARGET_FILE:warpsmith> --device host)
  set_tests_properties(Baselines.AreCompiledAndTimedOnTheHostDevice PROPERTIES
    LABELS "integration,timed" TIMEOUT 600 RUN_SERIAL TRUE ${cache})
  add_test(NAME Baselines.AreCompiledAndTimedOnAGpu
    COMMAND python3 ${CMAKE_CURRENT_SOURCE_DIR}/baselines/check.py
            --warpsmith $<TARGET_FILE:warpsmith> --device cuda)
  set_tests_properties(Baselines.AreCompiledAndTimedOnAGpu PROPERTIES
    LABELS gpu TIMEOUT 600 SKIP_RETURN_CODE 77 ${cache})
endif()

# Users' mistakes, machines that lack something, full disks, dead servers. One ctest test a class.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  foreach(class Files Output Machine House Cluster)
    add_test(NAME BadInput.${class}
      COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/bad_input_test.py
              $<TARGET_FILE:warpsmith> ${PROJECT_SOURCE_DIR}/suites/starter.yaml ${class})
    set_tests_properties(BadInput.${class} PROPERTIES LABELS integration TIMEOUT 300)
  endforeach()
endif()

if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Hosts.ReportWhatTheyLack
    COMMAND ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -rs -p no:cacheprovider
            ${CMAKE_CURRENT_SOURCE_DIR}/test_host_requirements.py)
  set_tests_properties(Hosts.ReportWhatTheyLack PROPERTIES
    LABELS "integration,full" TIMEOUT 900
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/support")
endif()

if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(pytest ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -p no:cacheprovider)
  set(parts ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_missing_parts.py)
  add_test(NAME Workers.NameWhatTheyLack COMMAND ${parts} -k "not test_full_")
  add_test(NAME Workers.NeedNoClang COMMAND ${parts} -k test_full_)
  add_test(NAME Gateway.ServesTheCommand COMMAND ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_through_gateway.py)
  add_test(NAME Http.UsesAProxyOnlyForOtherHosts COMMAND ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_http_proxy.py)
  add_test(NAME Kernels.AreCheckedForNanExportedAndCalled COMMAND ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_kernel_use.py)
  set(direct ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_direct_execution.py)
  add_test(NAME Direct.AttacksGainNothing COMMAND ${direct} -k "not test_full_")
  add_test(NAME Direct.RunsRealLibraries COMMAND ${direct} -k test_full_)
  set(public ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_public_problems.py ${CMAKE_CURRENT_SOURCE_DIR}/test_gpu_mode.py)
  add_test(NAME PublicProblems.GetTheirVerdicts COMMAND ${public} -k "not test_full_")
  add_test(NAME PublicProblems.WorkInEveryCommand COMMAND ${public} -k test_full_)
  set(honest ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_honest_code.py ${CMAKE_CURRENT_SOURCE_DIR}/test_autotuned_configs.py)
  add_test(NAME HonestCode.IsNotBlamed COMMAND ${honest} -k "not test_full_")
  add_test(NAME HonestCode.IsNotBlamedInAnyMode COMMAND ${honest} -k test_full_)
  set(deep ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_deep_problems.py)
  add_test(NAME DeepProblems.MeetNoLimit COMMAND ${deep} -k "not test_full_")
  add_test(NAME DeepProblems.MeetNoLimitAtLargeSizes COMMAND ${deep} -k test_full_)
  add_test(NAME Evaluation.KeepsItsCountsOfWork COMMAND ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/test_evaluation_work.py)
  set_tests_properties(Workers.NameWhatTheyLack Workers.NeedNoClang Gateway.ServesTheCommand Evaluation.KeepsItsCountsOfWork
    Direct.AttacksGainNothing Direct.RunsRealLibraries PublicProblems.GetTheirVerdicts PublicProblems.WorkInEveryCommand
    HonestCode.IsNotBlamed HonestCode.IsNotBlamedInAnyMode DeepProblems.MeetNoLimit DeepProblems.MeetNoLimitAtLargeSizes
    Http.UsesAProxyOnlyForOtherHosts Kernels.AreCheckedForNanExportedAndCalled PROPERTIES
    LABELS integration TIMEOUT 900
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/tests/support;XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache")
  set_tests_properties(PublicProblems.GetTheirVerdicts PROPERTIES COST 120)
  set_tests_properties(HonestCode.IsNotBlamedInAnyMode Workers.NeedNoClang Direct.RunsRealLibraries PublicProblems.WorkInEveryCommand
    DeepProblems.MeetNoLimitAtLargeSizes PROPERTIES LABELS "integration,full")
endif()

# A served language model as policy, played by a script.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME ServedModel.GoodBadSlowDyingAndLying
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/served_model/check.py $<TARGET_FILE:warpsmith>)
  set_tests_properties(ServedModel.GoodBadSlowDyingAndLying PROPERTIES LABELS integration TIMEOUT 900 ${cache})
  add_test(NAME ServedModel.HostedProviders
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/served_model/test_hosted.py)
  add_test(NAME ServedModel.Curation
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/served_model/test_curation.py)
  add_test(NAME ServedModel.LongReplies
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/served_model/test_long_replies.py)
  add_test(NAME ServedModel.Archive
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/served_model/test_archive.py)
  add_test(NAME ServedModel.PythonBuildsTheSamePrompts
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/served_model/test_same_prompts.py)
  add_test(NAME ServedModel.UnusableItems
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/served_model/test_unusable_items.py)
  add_test(NAME ServedModel.UnusableTasks
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/served_model/test_unusable_tasks.py)
  set_tests_properties(ServedModel.Curation ServedModel.HostedProviders ServedModel.LongReplies ServedModel.UnusableItems ServedModel.UnusableTasks ServedModel.Archive ServedModel.PythonBuildsTheSamePrompts PROPERTIES
    LABELS integration TIMEOUT 300
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/tests/support;PYTHONDONTWRITEBYTECODE=1")
endif()

if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Search.EndsWhenItsSpaceIsExhausted
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/search_test.py)
  set_tests_properties(Search.EndsWhenItsSpaceIsExhausted PROPERTIES LABELS integration TIMEOUT 300
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src;PYTHONDONTWRITEBYTECODE=1;XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache")
endif()

if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Validation.IsReportedAndSurvivesKills
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_validation.py)
  set_tests_properties(Validation.IsReportedAndSurvivesKills PROPERTIES LABELS integration TIMEOUT 600
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/tests/support;PYTHONDONTWRITEBYTECODE=1")
endif()

if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(score ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/served_model/test_score.py)
  add_test(NAME Score.AnswersModelsAndResuming COMMAND ${score} -k "not host")
  add_test(NAME Score.AKernelBenchCloneOnTheHostDevice COMMAND ${score} -k host)
  set_tests_properties(Score.AnswersModelsAndResuming Score.AKernelBenchCloneOnTheHostDevice PROPERTIES
    LABELS integration TIMEOUT 900
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/tests/support;PYTHONDONTWRITEBYTECODE=1;XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache")
  set_tests_properties(Score.AKernelBenchCloneOnTheHostDevice PROPERTIES LABELS "integration,full")
endif()

# Other machines connect with keys.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Keys.WhoHasOneBelongsToTheCluster
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/keys_test.py
            $<TARGET_FILE:warpsmith> ${PROJECT_SOURCE_DIR}/suites/starter.yaml)
  set_tests_properties(Keys.WhoHasOneBelongsToTheCluster PROPERTIES LABELS integration TIMEOUT 300)
endif()

# Tenants, single sign-on, PostgreSQL, object storage and networks, each against real servers.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(pytest ${WARPSMITH_VENV}/bin/python3 -B -m pytest -q -rs -p no:cacheprovider)
  set(path python/src engine tests/support tests/compatibility tests/chaos tests/k8s)
  list(TRANSFORM path PREPEND ${PROJECT_SOURCE_DIR}/)
  list(JOIN path : path)
  foreach(part tenants managed_services sign_on postgres object_store networks)
    file(GLOB modules CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/shared_cluster/test_${part}*.py)
    add_test(NAME SharedCluster.${part} COMMAND ${pytest} ${modules} -k "not test_full_")
    list(APPEND shared_cluster SharedCluster.${part})
  endforeach()
  add_test(NAME SharedCluster.KubernetesAndLanguageModels COMMAND ${pytest} ${CMAKE_CURRENT_SOURCE_DIR}/shared_cluster -k test_full_)
  set_tests_properties(${shared_cluster} SharedCluster.KubernetesAndLanguageModels PROPERTIES LABELS integration TIMEOUT 900
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${path}")
  set_tests_properties(SharedCluster.postgres PROPERTIES COST 120)
  set_tests_properties(SharedCluster.KubernetesAndLanguageModels PROPERTIES LABELS "integration,full")
endif()

# The gateway is asked whatever its own description allows.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Gateway.AnswersAsItsDescriptionSays
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/gateway_fuzz_test.py $<TARGET_FILE:warpsmith>)
  set_tests_properties(Gateway.AnswersAsItsDescriptionSays PROPERTIES LABELS integration TIMEOUT 300)
endif()

# The examples of the documents, as they stand.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  add_test(NAME Documents.WorkAsWritten
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/documents_test.py
            $<TARGET_FILE:warpsmith> ${PROJECT_SOURCE_DIR})
  add_test(NAME Manual.ExamplesRun
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/manual_examples_test.py
            $<TARGET_FILE:warpsmith>)
  add_test(NAME Manual.ReadmeExamplesRun
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/manual_examples_test.py
            $<TARGET_FILE:warpsmith> README.md)
  set_tests_properties(Documents.WorkAsWritten Manual.ExamplesRun Manual.ReadmeExamplesRun PROPERTIES
    LABELS integration TIMEOUT 1200 ${cache})
  set_tests_properties(Manual.ExamplesRun PROPERTIES LABELS "integration,full")
  add_test(NAME Manual.SlowReadmeExamplesRun
    COMMAND ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/manual_examples_test.py
            $<TARGET_FILE:warpsmith> --slow README.md)
  set_tests_properties(Manual.SlowReadmeExamplesRun PROPERTIES LABELS "integration,full" TIMEOUT 1200 ${cache})
  set(tutorial_test ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/tutorial_test.py $<TARGET_FILE:warpsmith>)
  add_test(NAME Tutorial.FirstThreeStepsRun COMMAND ${tutorial_test} Quick)
  set_tests_properties(Tutorial.FirstThreeStepsRun PROPERTIES LABELS integration TIMEOUT 1200 ${cache})
  # This test keeps the user's cache, which holds the downloaded model.
  add_test(NAME Tutorial.TrainsAModel COMMAND ${tutorial_test} Training)
  set_tests_properties(Tutorial.TrainsAModel PROPERTIES
    LABELS "integration,full" TIMEOUT 3600 RUN_SERIAL TRUE SKIP_REGULAR_EXPRESSION "skipped=1")
endif()

# From a learner's files to a policy's tensors.
warpsmith_test(weights_test THREADED
  SRCS weights_test.cc DEPS learner_shell weights_puller safetensors LABELS integration)

warpsmith_test(generated_kernels_test
  SRCS generated_kernels_test.cc
  DEPS host_test_lane cuda_compiler fusion_interpreter fusion_random_graphs
  LABELS integration TIMEOUT 300)
# What the grammar writes, compiled and run.
warpsmith_test(grammar_texts_test
  SRCS grammar_texts_test.cc
  DEPS host_test_lane cuda_compiler policy_grammar shipped_tasks
  LABELS integration full TIMEOUT 300)
target_compile_definitions(grammar_texts_test PRIVATE WARPSMITH_SUITES="${PROJECT_SOURCE_DIR}/suites")
warpsmith_test(aten_lowering_test TORCH
  SRCS aten_lowering_test.cc
  DEPS fusion_interpreter graph_tracer oracle
  LABELS integration TIMEOUT 300)
if(TARGET aten_lowering_test)
  # libtorch's include folder has its own fmt, whose library is not linked.
  target_compile_definitions(aten_lowering_test PRIVATE FMT_HEADER_ONLY)
endif()
warpsmith_test(learning_test TORCH
  SRCS learning_test.cc
  DEPS learner_torch policy_torch simulated suite runtime
  LABELS integration TIMEOUT 300)
if(TARGET learning_test)
  target_compile_definitions(learning_test PRIVATE WARPSMITH_SUITES="${PROJECT_SOURCE_DIR}/suites")
endif()

# What operators are told to do, done on hosts with systemd while a run goes on.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(runbooks ${WARPSMITH_VENV}/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/runbooks/check.py $<TARGET_FILE_DIR:warpsmith>)
  add_test(NAME Runbooks.NothingIsLostWhateverIsDone COMMAND ${runbooks})
  set_tests_properties(Runbooks.NothingIsLostWhateverIsDone PROPERTIES
    LABELS "integration,full" TIMEOUT 1800 SKIP_RETURN_CODE 77 RUN_SERIAL TRUE)
endif()

if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(pytest ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_cudnn.py
    ${CMAKE_CURRENT_SOURCE_DIR}/test_cublas.py)
  add_test(NAME LibraryCalls.AreSteps COMMAND ${pytest} -k "not full_")
  add_test(NAME LibraryCalls.InEveryLayoutAndMode COMMAND ${pytest} -k full_)
  set_tests_properties(LibraryCalls.AreSteps LibraryCalls.InEveryLayoutAndMode PROPERTIES LABELS integration TIMEOUT 600
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONDONTWRITEBYTECODE=1;XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache")
  set_tests_properties(LibraryCalls.InEveryLayoutAndMode PROPERTIES LABELS "integration,full")
endif()

if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(pytest ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_protocols.py)
  add_test(NAME Protocols.HoldInEvalScoreAndImport COMMAND ${pytest} -k "not full_")
  add_test(NAME Protocols.HoldInWorkspacesAndOtherModes COMMAND ${pytest} -k full_)
  add_test(NAME Verdicts.FollowTheProblemsSizesAndHarness
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/test_own_sizes.py)
  set_tests_properties(Protocols.HoldInEvalScoreAndImport Protocols.HoldInWorkspacesAndOtherModes
    Verdicts.FollowTheProblemsSizesAndHarness PROPERTIES LABELS integration TIMEOUT 600
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONDONTWRITEBYTECODE=1;XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache")
  set_tests_properties(Protocols.HoldInWorkspacesAndOtherModes PROPERTIES LABELS "integration,full")
endif()

# Coding agents in workspaces. Tests whose names begin with test_full_ are long.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(pytest ${WARPSMITH_VENV}/bin/python3 -m pytest -q -rs -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/agents)
  set(path ${CMAKE_CURRENT_SOURCE_DIR}/served_model:${PROJECT_SOURCE_DIR}/tests/support)
  add_test(NAME Agents.RealAndHostile COMMAND ${pytest} -k "not test_full_")
  add_test(NAME Agents.OptimizeAndOtherForms COMMAND ${pytest} -k test_full_)
  set_tests_properties(Agents.RealAndHostile Agents.OptimizeAndOtherForms PROPERTIES LABELS integration TIMEOUT 1200
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${path};PYTHONDONTWRITEBYTECODE=1;XDG_CACHE_HOME=${PROJECT_BINARY_DIR}/cache")
  set_tests_properties(Agents.RealAndHostile PROPERTIES COST 170)
  set_tests_properties(Agents.OptimizeAndOtherForms PROPERTIES LABELS "integration,full" TIMEOUT 2400)
endif()

# Scripted runs raise their alarms. Tests whose names begin with test_full_ are long.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(alarms ${WARPSMITH_VENV}/bin/python3 -m pytest -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/alarms)
  add_test(NAME Alarms.NameRisingTruncation COMMAND ${alarms} -k "not test_full_")
  add_test(NAME Alarms.NameEachFailureAndNoHealthyRun COMMAND ${alarms} -k test_full_)
  set_tests_properties(Alarms.NameRisingTruncation Alarms.NameEachFailureAndNoHealthyRun PROPERTIES TIMEOUT 1800
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${PROJECT_SOURCE_DIR}/tests/support;PYTHONDONTWRITEBYTECODE=1")
  set_tests_properties(Alarms.NameRisingTruncation PROPERTIES LABELS integration)
  set_tests_properties(Alarms.NameEachFailureAndNoHealthyRun PROPERTIES LABELS full)
endif()

# The learner trains a language model. Tests whose names begin with test_full_ are long.
if(WARPSMITH_TORCH AND TARGET warpsmith)
  set(tests -q -p no:cacheprovider ${CMAKE_CURRENT_SOURCE_DIR}/trained_model)
  set(forking_pytest ${WARPSMITH_VENV}/bin/python3 ${PROJECT_SOURCE_DIR}/tests/support/engine_forks/run_pytest.py)
  set(path ${PROJECT_SOURCE_DIR}/python/src:${PROJECT_SOURCE_DIR}/engine:${PROJECT_SOURCE_DIR}/tests/support:${PROJECT_SOURCE_DIR}/tests/compatibility)
  add_test(NAME TrainedModel.LearnsAndSurvivesKills COMMAND ${forking_pytest} ${tests} -k "not test_full_")
  add_test(NAME TrainedModel.ChaosThreeHostsAndAPretrainedModel
    COMMAND ${WARPSMITH_VENV}/bin/python3 -m pytest ${tests} -rs -k test_full_)
  set_tests_properties(TrainedModel.LearnsAndSurvivesKills TrainedModel.ChaosThreeHostsAndAPretrainedModel PROPERTIES
    ENVIRONMENT "WARPSMITH_BIN=$<TARGET_FILE_DIR:warpsmith>;PYTHONPATH=${path};PYTHONDONTWRITEBYTECODE=1")
  set_tests_properties(TrainedModel.LearnsAndSurvivesKills PROPERTIES
    LABELS integration TIMEOUT 2400 COST 500)  # It starts first, so that other tests run beside it.
  set_tests_properties(TrainedModel.ChaosThreeHostsAndAPretrainedModel PROPERTIES LABELS full TIMEOUT 7200 RUN_SERIAL TRUE)
  # These tests expect a verdict for every kernel, although other tests share their cores.
  set_property(TEST Agents.RealAndHostile Agents.OptimizeAndOtherForms TrainedModel.LearnsAndSurvivesKills
    TrainedModel.ChaosThreeHostsAndAPretrainedModel APPEND PROPERTY ENVIRONMENT WARPSMITH_TIMING_ATTEMPTS=30)
endif()
warpsmith_test(discovery_test SRCS discovery_test.cc DEPS coordinator_core learner_core serving_core)
