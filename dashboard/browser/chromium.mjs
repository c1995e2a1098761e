// A browser that asks for nothing but the page, and what all programs here do with one.
import assert from "node:assert/strict";
import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { chromium } from "playwright-core";

export const kSizes = { phone: [390, 844], small: [1280, 800], laptop: [1440, 900], wall: [2560, 1440] };

const axe = readFileSync(createRequire(import.meta.url).resolve("axe-core/axe.min.js"), "utf8");

export const launch = () =>
  chromium.launch({
    executablePath: process.env.CHROMIUM ?? "/usr/bin/chromium",
    args: ["--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update", "--disable-sync"],
  });

// `said`: errors in its console.
export async function open(browser, size, colorScheme) {
  const [width, height] = kSizes[size];
  const context = await browser.newContext({ viewport: { width, height }, colorScheme, reducedMotion: "reduce" });
  const page = await context.newPage();
  page.setDefaultTimeout(120_000);
  page.said = [];
  page.on("console", (message) => message.type() === "error" && page.said.push(message.text()));
  page.on("pageerror", (error) => page.said.push(String(error)));
  return page;
}

export async function until(page, pattern) {
  await page.waitForFunction((source) => new RegExp(source).test(document.body.innerText), pattern.source).catch(async (cause) => {
    throw new Error(`the page does not match ${pattern}:\n${await page.innerText("body")}`, { cause });
  });
}

// Nothing that axe knows is wrong, and nothing is wider than the screen.
export async function inspect(page, name) {
  const wide = await page.evaluate(() => document.documentElement.scrollWidth - innerWidth);
  assert.ok(wide <= 0, `${name} is ${wide} pixels wider than the screen`);
  await page.evaluate(axe);
  const { violations } = await page.evaluate(() => axe.run());
  assert.deepEqual(violations.map(({ id, nodes }) => [id, ...nodes.map((node) => node.html)]), [], name);
}

export const click = (page, name) => page.getByRole("button", { name, exact: true }).click();

// Returns the texts of a table's column, which its head names.
export const column = (page, caption, head) =>
  page.getByRole("group", { name: caption }).evaluate((group, wanted) => {
    const index = [...group.querySelectorAll("th")].findIndex((cell) => cell.textContent === wanted);
    if (index < 0) throw new Error(`there is no column ${wanted}`);
    return [...group.querySelectorAll("tbody tr:not(.row-note)")].map((row) => row.cells[index].innerText);
  }, head);

// The page then sees this status, and nothing newer. It must be called before the page is loaded.
export const freezeCluster = (page, cluster) => page.route("**/v1/cluster", (route) => route.fulfill({ body: `event: answer\ndata: ${JSON.stringify(cluster)}\n\n` }));

// Runs the steps that are named, or all of them. Each gets a fresh tab of 1280 by 800 pixels, and a function that inspects and photographs it.
export async function runSteps(steps, names, folder) {
  const browser = await launch();
  try {
    for (const name of names.length > 0 ? names : Object.keys(steps)) {
      const began = performance.now();
      const page = await open(browser, "small", "light");
      const errors = [];
      page.on("pageerror", (error) => errors.push(error));
      await steps[name](page, async (picture) => {
        await inspect(page, picture);
        await page.screenshot({ path: `${folder}/${picture}.png` });
      });
      assert.deepEqual(errors, []);
      await page.context().close();
      console.log(`${name}: passed in ${((performance.now() - began) / 1000).toFixed(1)} s`);
    }
  } finally {
    await browser.close();
  }
}
