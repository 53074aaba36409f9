// Uses the dashboard of a running cluster in Chromium. Prints how long each change took to show, and leaves screenshots
// in artifacts/screenshots.
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const { mkdirSync, mkdtempSync, rmSync, writeFileSync } = require("node:fs");
const { tmpdir } = require("node:os");
const { dirname, join } = require("node:path");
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

async function headline() {
  await see("#summary", "served by store [0-9]");
  await see("#stores", "include region 1");
  kvctl("cluster", "read-only", "on");
  await see("#state", "^read-only$");
  assert.equal(await page.$("#verdict.good"), null);
  kvctl("cluster", "read-only", "off");
  kvctl("put", "full/1", "x".repeat(5000));
  kvctl("put", "session:1", "x".repeat(5000));
  kvctl("quota", "set", "full/", "2KiB");
  await see("#verdict", "^\\s*quota reached[^]*quota is 2 KiB");
  kvctl("quota", "remove", "full/");
  await open("activity");
  await see("#sizes", "full/.*not listed.*measured [0-9]+ s ago");

  await page.click("#paused");
  await see("#state", "paused");
  assert.ok(await page.$("body.stale"));
  await page.click("#paused");
  await see("#state", "healthy");

  await open("regions");
  kvctl("region", "split", "--key", `a${"é".repeat(60)}`);
  kvctl("region", "split", "--key", "שלום");
  await see("#region-list", "aé{49}…");
  assert.equal(await page.$eval("#region-list code", (key) => getComputedStyle(key).unicodeBidi), "isolate");
  await page.focus("#next");
  await page.keyboard.press("Enter");
  await see("#page", "Page 2 of 2");
  await see("#region-list", "שלום");
  assert.equal(await page.evaluate(() => document.activeElement.id), "next");
  await signInAndOut();
}

async function signInAndOut() {
  const tokenFile = join(mkdtempSync(join(tmpdir(), "kv-browser-")), "token");
  writeFileSync(tokenFile, kvctl("user", "add", "root", "--role", "admin"));
  const token = kvctl("user", "add", "ann", "--role", "monitor").toString().trim();
  kvctl("access", "mode", "on", "--token-file", tokenFile);
  await see("#state", "denied");
  await page.goto(`${url.replace("//", `//ann:${token}@`)}/dashboard/#regions`);
  await see("#region-list", "user/000");
  kvctl("user", "remove", "ann", "--token-file", tokenFile);
  await see("#state", "denied");
  assert.doesNotMatch(await page.$eval("main", (part) => part.textContent), /user\/000|127\.0\.0\.1/);
  kvctl("access", "mode", "off", "--token-file", tokenFile);
  rmSync(dirname(tokenFile), { recursive: true });
  await page.goto(url);
  await see("#state", "healthy");
  errors.splice(0, Infinity, ...errors.filter((error) => !/status of 401|\/\/ann:/.test(error)));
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
    await { faults, headline, many }[scenario]();
    assert.deepEqual(errors, []);
    process.kill(Number(processIds[0]), "SIGSTOP");
    await see("#state", "waiting");
    process.kill(Number(processIds[0]), "SIGKILL");
    await open("overview");
    await see("#verdict", "disconnected[^]*Store [0-9] at .*serves this page[^]*store [0-9], store [0-9]");
    assert.doesNotMatch(await page.$eval("#stores", (part) => part.textContent), /up127/);
    await find("user/00003");
    await page.waitForFunction(() => /cannot be asked/.test(document.getElementById("key").validationMessage));
    if (scenario === "headline") {
      await Promise.all([page.waitForNavigation(), page.click("#findings a")]);
      await see("#verdict", "degraded[^]*is unreachable");
    }
    console.log("passed");
  } finally {
    await browser.close();
  }
}

main();
