// Uses the dashboard of a running cluster in Chromium. Prints how long each change took to show, and leaves screenshots
// in artifacts/screenshots.
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { mkdirSync } = require("node:fs");
const installed = require("node:module").createRequire(`${process.cwd()}/artifacts/browser/`);

const [scenario, url, program, seed, ...processIds] = process.argv.slice(2);
const markup = "<img src=x onerror=alert(1)>";
const kvctl = (...words) => execFileSync(program, [...words, "--seeds", seed, "--timeout", "1m"]);
const errors = [];
let page;

async function see(selector, text) {
  const start = Date.now();
  const shows = (s, t) => new RegExp(t).test(document.querySelector(s).textContent);
  await page.waitForFunction(shows, { timeout: 120_000, polling: 50 }, selector, text).catch(async () => {
    assert.fail(`no '${text}' in: ${await page.$eval(selector, (part) => part.textContent)}\n${errors}`);
  });
  console.log(`${Date.now() - start} ms: ${text}`);
}

async function open(view) {
  await page.focus(`nav a[href="#${view}"]`);
  await page.keyboard.press("Enter");
  await page.waitForSelector(`[data-view="${view}"]`, { visible: true });
}

async function find(key) {
  await open("regions");
  await page.$eval("#key", (input) => input.select());
  await page.type("#key", `${key}\n`);
}

async function inspect(name) {
  for (const [theme, width] of [
    ["light", 375],
    ["dark", 1280],
    ["light", 1280],
  ]) {
    await page.emulateMediaFeatures([{ name: "prefers-color-scheme", value: theme }]);
    await page.setViewport({ width, height: 800 });
    const { violations } = await page.evaluate(() => globalThis.axe.run());
    const serious = violations.filter(({ impact }) => impact === "serious" || impact === "critical");
    assert.deepEqual(
      serious.map(({ id, nodes }) => `${id}: ${nodes[0].html}`),
      [],
    );
    assert.ok(await page.evaluate(() => document.documentElement.scrollWidth <= innerWidth), `${name} overflows`);
    await page.evaluate(() => document.activeElement.blur());
    await page.screenshot({ path: `artifacts/screenshots/${name}-${theme}-${width}.png`, fullPage: true });
  }
}

async function faults() {
  await see("#rate", "writes [1-9]");
  await see("#latency", "p99 [0-9.]+ m?s");
  await open("activity");
  await see("#hot", "user/000");
  await see("#events", "serving");
  await inspect("activity");
  await find("user/00003/x");
  await see("#detail", "From user/00003 to user/00004.*leader");
  await inspect("regions");
  await open("overview");
  await see("#cpu", "store 3 [0-9]");
  await see("#memory", "store 3 [0-9.]+ MiB");
  await see("#free", "store 3 [0-9.,]+ [MGT]iB");
  await see("#p99", "store . [0-9.]+ m?s");
  await see("#key-space .key:last-child", "^user/000");
  await inspect("overview");

  // The first chart of a new page reaches back.
  await see("#rate", "(60|75|90) s ago|min ago");
  await page.reload();
  await page.evaluate(installed("axe-core").source);
  await see("#rate", "ago");
  assert.doesNotMatch(await page.$eval("#rate", (part) => part.textContent), /15 s ago/);

  kvctl("store", "label", "1", "note=<b>bold</b>");
  await see("#stores", "note=<b>bold</b>");
  await open("regions");
  kvctl("region", "split", "--key", markup);
  await see("#region-list", "<img src=x onerror=");
  await find(markup);
  await see("#detail", "From <img src=x onerror=");
  assert.equal(await page.$("main img, #stores b"), null);

  await open("overview");
  process.kill(Number(processIds[2]), "SIGKILL");
  await see("#verdict", "store 3 is unreachable");
  await see("#links", "store 3down");
  process.kill(Number(processIds[1]), "SIGKILL");
  await see("#verdict", "no quorum");
  await inspect("outage");
  await page.reload();
  await see("#rate", "lack a part of the history of store 2, store 3");
  await find("user/00005");
  await see("#detail", "From user/00005.*Placement does not respond");
}

async function many() {
  await see("#summary", "10,000 user regions.*no verified backup");
  await find("user/07777/x");
  await see("#detail", "From user/07777 to user/07778");
  await page.focus("#next");
  await page.keyboard.press("Enter");
  await see("#page", "Page 2 of");
  kvctl("region", "split", "--key", "user/07777/x");
  await see("#summary", "10,001 user regions");
  assert.ok((await page.$$eval("*", (all) => all.length)) < 5000);
  await page.screenshot({ path: "artifacts/screenshots/many.png", fullPage: true });
}

async function main() {
  mkdirSync("artifacts/screenshots", { recursive: true });
  const browser = await installed("puppeteer-core").launch({
    executablePath: execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim(),
    args: ["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
    defaultViewport: { width: 1280, height: 800 },
    timeout: 0,
  });
  try {
    page = await browser.newPage();
    page.on("console", (message) => message.type() === "error" && errors.push(message.text()));
    page.on("pageerror", (error) => errors.push(error.message));
    page.on("request", (request) => request.url().startsWith(url) || errors.push(request.url()));
    await page.goto(url);
    await page.evaluate(installed("axe-core").source);
    await see("#state", "healthy");
    await { faults, many }[scenario]();
    assert.deepEqual(errors, []);
    process.kill(Number(processIds[0]), "SIGSTOP");
    await see("#state", "waiting");
    process.kill(Number(processIds[0]), "SIGKILL");
    await see("#state", "disconnected");
    console.log("passed");
  } finally {
    await browser.close();
  }
}

main();
