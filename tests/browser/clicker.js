// Plays the Orleans sample in Chromium, on the instances at the ports 5100 to 5102, and kills the first one.
const assert = require("node:assert/strict");
const { execFileSync } = require("node:child_process");
const installed = require("node:module").createRequire(`${process.cwd()}/artifacts/browser/`);

const [firstProcessId] = process.argv.slice(2);
const name = "ann <b>/ö";
const url = (instance) => `http://127.0.0.1:510${instance}`;
let page;

const submit = () => Promise.all([page.waitForNavigation(), page.click("button")]);
const score = () => page.$eval("#score", (part) => part.textContent);

async function signIn(password) {
  await page.type("[name=name]", name);
  await page.type("[name=password]", password);
  await submit();
}

// Grains of the killed silo fail until the others have declared it dead.
async function openUntil(instance, holds) {
  while (!(await page.goto(url(instance)).then(holds, () => false))) {
    await new Promise((resolve) => setTimeout(resolve, 200));
  }
}

async function play() {
  await page.goto(url(0));
  await signIn("secret");
  await submit();
  await submit();
  assert.match(await score(), /^ann <b>\/ö: 2 clicks/);

  // The form, with its antiforgery token, is from the first instance, and goes to the second.
  await page.$eval("form", (form, target) => form.setAttribute("action", target), `${url(1)}/click`);
  await submit();
  assert.match(await score(), /: 3 clicks/);

  const start = Date.now();
  process.kill(Number(firstProcessId), "SIGKILL");
  await openUntil(2, (response) => response.ok());
  assert.match(await score(), /^ann <b>\/ö: 3 clicks/);
  await submit();
  const after = await score();
  assert.match(after, /: 4 clicks/);
  console.log(`${Date.now() - start} ms from the kill to the next click`);
  await openUntil(1, async (response) => response.ok() && (await score()) !== after);
  assert.match(await score(), /: 4 clicks, [1-9]\d* bonuses/);

  await page.goto(`${url(1)}/sign-in`);
  await signIn("wrong");
  assert.match(await page.$eval("#hint", (part) => part.textContent), /another password/);
}

async function main() {
  const browser = await installed("puppeteer-core").launch({
    executablePath: execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim(),
    args: ["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
    timeout: 0,
  });
  try {
    page = await browser.newPage();
    page.setDefaultTimeout(0);
    await play();
    console.log("passed");
  } finally {
    await browser.close();
  }
}

main();
