// How an evaluation ended and what it was measured by: for an episode's steps and for leaderboards.
import { rooflineOf } from "./drawing";
import { count, dims, duration, figure, percent, ratioInterval, sentence, speedup, words } from "./format";
import { type Column, Progress, Table } from "./parts";
import { Blocks, Roof, WrongRegion } from "./pictures";
import type { Evaluation, KernelProfile, Measurement, Profile, WrongOutputReport } from "./records";

const millijoules = (joules?: number | null) => figure(joules ? 1000 * joules : null, 3);

const kMeasurements: Column<Measurement>[] = [
  { head: "Case", wraps: true, cell: (m) => `${m.timed_case.role}: ${dims(m.timed_case.dims)}` },
  { head: "Baseline", cell: (m) => m.baseline },
  { head: "Candidate µs", number: true, cell: (m) => figure(m.candidate_us) },
  { head: "Its fixed charge µs", number: true, cell: (m) => figure(m.fixed_us), shown: (m) => m.fixed_us },
  { head: "Baseline µs", number: true, cell: (m) => figure(m.baseline_us) },
  { head: "Speed-up", number: true, cell: (m) => speedup(m.speedup) },
  { head: "95 % interval", number: true, cell: (m) => ratioInterval(m.speedup_low, m.speedup_high) },
  { head: "Verdict", cell: (m) => (m.validity === "valid" ? m.comparison : words(m.validity)) },
  { head: "Rounds (● candidate, ○ baseline)", cell: (m) => <Blocks of={m} /> },
  { head: "Roofline bound µs", number: true, cell: (m) => (m.floor_us ? figure(m.floor_us) : "–"), shown: (m) => m.floor_us },
  { head: "% of roofline", number: true, cell: (m) => (m.floor_us ? percent(m.floor_us, m.candidate_us ?? 0) : "–"), shown: (m) => m.floor_us },
  { head: "Candidate mJ", number: true, cell: (m) => millijoules(m.candidate_joules), shown: (m) => m.candidate_joules },
  { head: "Baseline mJ", number: true, cell: (m) => millijoules(m.baseline_joules), shown: (m) => m.baseline_joules },
];

const at = (index: number[]) => `[${index.join(", ")}]`;

function Wrong({ report }: { report: WrongOutputReport }) {
  const rows: [string, number | null, number | null][] = [
    [`first, at ${at(report.first_index)}`, report.expected, report.got],
    [`worst, at ${at(report.worst_index)}`, report.worst_expected, report.worst_got],
  ];
  const { region } = report;
  if (region) region.got.forEach((got, i) => rows.push([`${at(region.first)} + ${i}`, region.expected[i] ?? null, got]));
  return (
    <>
      <p class="soft">
        {count(report.wrong_elements)} of {count(report.elements)} elements ({percent(report.wrong_elements, report.elements)}) of {report.output} are
        wrong for {dims(report.failed_case.dims)}.
      </p>
      {report.tiles && <WrongRegion of={report.tiles} pattern={report.pattern} />}
      <Table
        caption="Wrong elements"
        columns={[
          { head: "Element", cell: ([name]) => name },
          { head: "Expected", number: true, cell: ([, expected]) => figure(expected, 7) },
          { head: "Actual", number: true, cell: ([, , got]) => figure(got, 7) },
          { head: "Error", number: true, cell: ([, expected, got]) => figure(expected === null || got === null ? null : got - expected) },
        ]}
        rows={rows}
        keyOf={([name]) => name}
        empty=""
      />
    </>
  );
}

// What no counter gave is below 0.
const share = (value: number) => (value < 0 ? "–" : percent(value));
const kCounters = {
  occupancy: "Occupancy",
  memory_share: "Memory throughput",
  l2_hit_share: "L2 hit rate",
  tensor_share: "Tensor cores",
  issue_share: "Issue slots",
} as const;

// A plan can launch one kernel several times, so launches are numbered.
function Launches({ of }: { of: Profile }) {
  const launches = of.kernels.map((kernel, index) => ({ ...kernel, us: kernel.us ?? -1, number: index + 1 }));
  const steps = of.steps.map((step, index) => ({ ...step, us: step.us ?? 0, number: index + 1 }));
  const stepsUs = steps.reduce((sum, { us }) => sum + us, 0);
  const total = launches.reduce((sum, { us }) => sum + Math.max(us, 0), 0);
  const counters = (Object.keys(kCounters) as (keyof typeof kCounters)[]).map(
    (name): Column<KernelProfile> => ({ head: kCounters[name], number: true, cell: (k) => share(k[name] ?? -1), shown: (k) => (k[name] ?? -1) >= 0 }),
  );
  return (
    <>
      {steps.length > 0 && (
        <Table
          caption={`Time per step for ${dims(of.profiled_case.dims)}`}
          columns={[
            { head: "Step", wraps: true, cell: (s) => (s.library ? `${s.name} (PyTorch)` : s.name) },
            { head: "µs", number: true, cell: (s) => (s.us > 0 ? figure(s.us) : "–") },
            { head: "Share of the time", cell: (s) => <Progress done={s.us} all={stepsUs} name={`Share of step ${s.number}`} /> },
            { head: "Why it is scalar", wraps: true, cell: (s) => s.why_scalar, shown: (s) => s.why_scalar !== "" },
          ]}
          rows={steps}
          keyOf={(s) => s.number}
          empty=""
        />
      )}
      {launches.length > 0 && (
        <Table
          caption={`Time per launch for ${dims(of.profiled_case.dims)}`}
          columns={[
            { head: "Launch", number: true, cell: (k) => k.number },
            { head: "Kernel", wraps: true, cell: (k) => k.kernel },
            { head: "µs", number: true, cell: (k) => (k.us < 0 ? "–" : figure(k.us)) },
            { head: "Share of the time", cell: (k) => (k.us < 0 ? "–" : <Progress done={k.us} all={total} name={`Share of launch ${k.number}`} />) },
            ...counters,
          ]}
          rows={launches}
          keyOf={(k) => k.number}
          empty=""
        />
      )}
      {of.unavailable && <p class="soft">{launches.length + steps.length > 0 ? "Some counters are missing" : "There is no time per launch"}: {of.unavailable}</p>}
    </>
  );
}

export function verdictOf({ outcome: { correct }, depth, label }: Evaluation) {
  if (!correct) return words(label ?? "");
  if (correct.resized?.measurements.length) return "correct, at other sizes";
  return correct.speedup ? `correct, ${speedup(correct.speedup)}${depth === "screen" ? " (screened)" : ""}` : "correct, not timed";
}

export function Evidence({ of }: { of: Evaluation }) {
  const { correct, wrong_output, compile_error } = of.outcome;
  const log = compile_error?.log || of.log;
  const kernels = of.kernels.filter((kernel) => kernel.registers >= 0);
  const measurements = [...(correct?.measurements ?? []), ...(correct?.resized?.measurements ?? [])];
  const first = measurements[0];
  const roofline = first && rooflineOf(first, of.device);
  return (
    <>
      {of.sizes_note && <p class="note">{sentence(of.sizes_note)}</p>}
      {correct?.nan_mismatch && <p class="note">The kernel does not propagate NaN as PyTorch does: {correct.nan_mismatch}.</p>}
      {correct?.resized && (
        <p class="note">
          The solution refuses or fails some of the task's cases, so it ran on: {correct.resized.cases.map((one) => dims(one.dims)).join("; ")}.
          {correct.resized.measurements.length > 0 && " Its speed-up there does not count."}
        </p>
      )}
      {of.advice && <p>{sentence(of.advice)}</p>}
      {measurements.length > 0 && (
        <Table caption="Measurements" columns={kMeasurements} rows={measurements} keyOf={(m) => dims(m.timed_case.dims) + m.baseline} empty="" />
      )}
      {measurements.length > 0 && <p class="footnote">Times are medians over the rounds, and a speed-up is the median of the rounds' ratios.</p>}
      {roofline && <Roof of={roofline} name={dims(first.timed_case.dims)} />}
      {wrong_output && <Wrong report={wrong_output.report} />}
      {of.profile && <Launches of={of.profile} />}
      {of.operators && of.operators.length > 0 && (
        <p>
          PyTorch operators{of.operator_time_share ? ` take ${percent(of.operator_time_share)} of the time` : ""}: {of.operators.join(", ")}
        </p>
      )}
      {of.tuned?.map(({ tuned_case, kernel, config }, index) => (
        <p key={index} class="soft">
          {kernel} was autotuned for {dims(tuned_case.dims)}: {config}
        </p>
      ))}
      {kernels.length > 0 && (
        <p class="soft">
          {kernels.map((k) => `${k.name}: ${k.registers} registers per thread, ${k.spill_bytes} bytes spilled, ${k.static_shared_bytes} bytes of shared memory`).join("; ")}
        </p>
      )}
      {log && (
        <details open={Boolean(compile_error)}>
          <summary>Compiler and program output</summary>
          <pre tabIndex={0}>{log}</pre>
        </details>
      )}
      <p class="soft">
        {[
          of.device.name,
          of.verified > 0 && `verified on ${of.verified} inputs${measurements.length > 0 ? " before timing" : ""}`,
          of.stages.map(({ stage, ms }) => `${stage} ${duration((ms ?? 0) / 1000)}`).join(", "),
          of.device.toolkit,
          of.device.skipped_checks?.length && `not checked for ${of.device.skipped_checks.join(", ")}`,
          of.device.evaluator,
        ]
          .filter(Boolean)
          .join(" · ")}
      </p>
    </>
  );
}
