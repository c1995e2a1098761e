// Small pictures of an evaluation, each with the same in words.
import { type Roofline, tilesOf } from "./drawing";
import { count, figure, percent } from "./format";
import type { Measurement, WrongTiles } from "./records";

// Every block's time as a dot: the candidate's above, the baseline's below, on one scale that begins at 0.
export function Blocks({ of }: { of: Measurement }) {
  const rows = [of.candidate_block_us, of.baseline_block_us].map((row) => row.filter((us) => us !== null));
  const most = Math.max(...rows.flat(), 0);
  if (most <= 0) return <>–</>;
  const said = `${rows[0]!.length} rounds: candidate between ${figure(Math.min(...rows[0]!))} and ${figure(Math.max(...rows[0]!))} µs, baseline between ${figure(Math.min(...rows[1]!))} and ${figure(Math.max(...rows[1]!))} µs`;
  return (
    <svg class="blocks" viewBox="0 0 200 20" role="img" aria-label={said}>
      <title>{said}</title>
      {rows.map((row, i) => row.map((us, block) => <circle key={block} cx={3 + (194 * us) / most} cy={i ? 15 : 5} r="2.5" class={i ? "baseline" : "candidate"} />))}
    </svg>
  );
}

const range = ([first, last]: number[]) => (first === last ? count(first) : `${count(first)} to ${count(last)}`);

// `pattern`: what the judge recognised, if anything.
export function WrongRegion({ of, pattern }: { of: WrongTiles; pattern: string }) {
  const { down, across, tiles } = tilesOf(of);
  const said = `${tiles.filter((tile) => tile.wrong).length} of ${tiles.length} tiles contain wrong elements${pattern && `: ${pattern}`}`;
  return (
    <figure>
      <figcaption>
        <b>Mismatch map</b>
        <span class="soft">
          {count(of.rows)} × {count(of.columns)} elements; {said}
        </span>
      </figcaption>
      <svg class="tiles" viewBox={`0 0 ${across} ${down}`} style={{ width: `${across}rem` }} role="img" aria-label={said}>
        {tiles.map(({ x, y, wrong, rows, columns }, i) => (
          <rect key={i} x={x} y={y} width="0.9" height="0.9" class={wrong ? "wrong" : ""}>
            <title>{`rows ${range(rows)}, columns ${range(columns)}`}</title>
          </rect>
        ))}
      </svg>
    </figure>
  );
}

// Both axes are logarithmic. Of a task that counts no operations there is only the memory's roof: two bars below it.
export function Roof({ of, name }: { of: Roofline; name: string }) {
  const { peak, ridge, intensity } = of;
  const both = ["candidate", "baseline"] as const;
  const said = `${intensity < ridge ? "memory" : "compute"}-bound; ● the candidate reaches ${percent(of.candidate)} of the roofline, ○ the baseline ${percent(of.baseline)}`;
  const roof = (at: number) => peak * Math.min(1, at / ridge);
  const [left, right] = [Math.min(intensity, ridge) / 4, Math.max(intensity, ridge) * 4];
  const bottom = Math.min(roof(left), ...both.map((who) => (of[who] * roof(intensity)) / 2));
  const x = (at: number) => 2 + (396 * Math.log(at / left)) / Math.log(right / left);
  const y = (rate: number) => 160 - (140 * Math.log(rate / bottom)) / Math.log(peak / bottom);
  return (
    <figure>
      <figcaption>
        <b>Roofline, {name}</b>
        <span class="soft">{said}</span>
      </figcaption>
      {intensity > 0 ? (
        <svg class="roof" viewBox="0 0 400 180" role="img" aria-label={said}>
          <path class="axis" d={`M2 10V160H398M${x(intensity)} 160V${y(roof(intensity))}`} />
          <path d={`M${x(left)} ${y(roof(left))}L${x(ridge)} ${y(peak)}H${x(right)}`} />
          {both.map((who) => (
            <circle key={who} class={who} r="4" cx={x(intensity)} cy={y(of[who] * roof(intensity))} />
          ))}
          <text x="398" y="13" text-anchor="end">{`${figure(peak / 1e12, 3)} TFLOP/s, ridge point ${figure(ridge, 3)} FLOP/byte`}</text>
          <text x={x(intensity)} y="175" text-anchor={intensity < ridge ? "start" : "end"}>{`${figure(intensity, 3)} FLOP/byte`}</text>
        </svg>
      ) : (
        <svg class="roof" viewBox="0 0 400 36" role="img" aria-label={said}>
          {both.map((who, i) => (
            <rect key={who} class={who} x="1" y={4 + 16 * i} height="11" width={320 * Math.min(of[who], 1)} />
          ))}
          <path d="M321 0V36" />
          <text x="328" y="22">{`${figure(peak / ridge / 1e12, 3)} TB/s`}</text>
        </svg>
      )}
    </figure>
  );
}
