// A training run's rates, busy shares and bottleneck. The coordinator words the advice.
import { count, duration, figure, fixed, percent, plural, words } from "./format";
import { Figures, withCode } from "./parts";
import type { RunThroughput } from "./records";

export function Throughput({ of }: { of: RunThroughput }) {
  const hasServers = of.servers_busy !== null;
  return (
    <section>
      <h2>
        Throughput <small>of the last {plural(of.steps, "step")}, in {duration(of.seconds)}</small>
      </h2>
      <Figures
        of={[
          ["Episodes per second", figure(of.episodes_per_s, 3), hasServers && ` ${count(of.tokens_per_s)} reply tokens per second`],
          ...(hasServers ? [["Model servers busy", percent(of.servers_busy)] as [string, string]] : []),
          ["Evaluators busy", percent(of.evaluators_busy), " with any run or job"],
          ["Trainer busy", percent(of.trainer_busy)],
          ["Mean staleness", `${fixed(of.mean_staleness, 1)} steps`, ` at most ${count(of.max_staleness)}`],
        ]}
      />
      {of.advice && (
        <p>
          <strong>Bottleneck: {words(of.bottleneck)}.</strong> To lift it, {withCode(of.advice)}.
        </p>
      )}
    </section>
  );
}
