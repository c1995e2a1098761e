// What the page costs a browser before a large cluster, whose run 1 has ended and run 2 goes on.
//
//   node scale.mjs ADDRESS FOLDER [SECONDS]
//
// One line of JSON. For each page: paint_ms, from the navigation until what it is for is painted, and paint_cpu_ms, the
// main thread's part of that; busy_ms, its CPU time in the two seconds from one update to the next; longest_ms, its
// longest task then (0: none of 50 ms). And heap_mib, what is reachable every 30 seconds while the run that goes on is watched for SECONDS.
import { inspect, launch, open } from "./chromium.mjs";

const [address, folder, seconds = "60"] = process.argv.slice(2);
const kPages = {
  overview: ["", /Running jobs[^]*Recent runs[^]*random/],
  runs: ["runs", /All runs[^]*random/],
  run: ["runs/1", /Mean reward[^]*starter\//],
  "live-run": ["runs/2", /Mean reward[^]*starter\//],
  workers: ["workers", /host-00/],
  leaderboards: ["leaderboards", /Fastest confirmed kernel|No kernel is confirmed/],
};
const kUpdates = 5;

const browser = await launch();

const taskMs = async ({ cdp }) =>
  1000 * (await cdp.send("Performance.getMetrics")).metrics.find(({ name }) => name === "TaskDuration").value;

async function watched(path, wanted) {
  const page = await open(browser, "laptop", "light");
  page.cdp = await page.context().newCDPSession(page);
  await page.cdp.send("Performance.enable", { timeDomain: "threadTicks" });
  await page.addInitScript((source) => {
    window.longest = 0;
    new PerformanceObserver((list) => {
      for (const task of list.getEntries()) window.longest = Math.max(window.longest, task.duration);
    }).observe({ type: "longtask" });
    const look = () => {
      if (document.body && new RegExp(source).test(document.body.innerText))
        requestAnimationFrame(() => setTimeout(() => (window.painted = performance.now())));
      else requestAnimationFrame(look);
    };
    look();
  }, wanted.source);
  await page.goto(`${address}/#/${path}`);
  await page.waitForFunction(() => window.painted, undefined, { timeout: 120_000 });
  return page;
}

async function cost(name, path, wanted) {
  const page = await watched(path, wanted);
  const paintCpu = await taskMs(page);
  const paint = await page.evaluate(() => window.painted);
  await page.waitForTimeout(2_000 * kUpdates); // a long history is still read
  await page.evaluate(() => (window.longest = 0));
  const before = await taskMs(page);
  await page.waitForTimeout(2_000 * kUpdates);
  const busy = ((await taskMs(page)) - before) / kUpdates;
  const longest = await page.evaluate(() => window.longest);
  await inspect(page, name);
  await page.screenshot({ path: `${folder}/${name}.png` });
  await page.context().close();
  const found = { paint_ms: paint, paint_cpu_ms: paintCpu, busy_ms: busy, longest_ms: longest };
  return Object.fromEntries(Object.entries(found).map(([what, ms]) => [what, Math.round(ms)]));
}

async function heap() {
  const page = await watched(...kPages["live-run"]);
  const sizes = [];
  for (const end = Date.now() + 1000 * Number(seconds); Date.now() < end; ) {
    await page.waitForTimeout(Math.min(30_000, 500 * Number(seconds)));
    await page.cdp.send("HeapProfiler.collectGarbage");
    const { usedSize } = await page.cdp.send("Runtime.getHeapUsage");
    sizes.push(Number((usedSize / 2 ** 20).toFixed(1)));
  }
  return sizes;
}

try {
  const result = {};
  for (const [name, [path, wanted]] of Object.entries(kPages)) result[name] = await cost(name, path, wanted);
  result.heap_mib = await heap();
  console.log(JSON.stringify(result));
} finally {
  await browser.close();
}
