// A page of another origin tries four ways to write through the HTTP API.
const { execFileSync } = require("node:child_process");
const installed = require("node:module").createRequire(`${process.cwd()}/artifacts/browser/`);

async function main() {
  const site = require("node:http").createServer((_, response) => response.end("<!doctype html><form method=post>"));
  await new Promise((listening) => site.listen(0, "127.0.0.1", listening));
  const browser = await installed("puppeteer-core").launch({
    executablePath: execFileSync("sh", ["-c", "command -v chromium"], { encoding: "utf8" }).trim(),
    args: ["--no-sandbox", "--no-proxy-server", "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"],
    timeout: 0,
  });
  try {
    const page = await browser.newPage();
    await page.goto(`http://127.0.0.1:${site.address().port}/`);
    await page.evaluate(async (kv) => {
      const body = JSON.stringify({ operations: [{ op: "add", key: "page" }] });
      navigator.sendBeacon(`${kv}/add/page`);
      await Promise.allSettled([
        fetch(`${kv}/keys/page`, { method: "PUT", body }),
        fetch(`${kv}/transact`, { method: "POST", mode: "no-cors", referrerPolicy: "no-referrer", body }),
      ]);
      document.forms[0].action = `${kv}/add/page`;
    }, process.env.KVAPI);
    await Promise.all([page.waitForNavigation(), page.$eval("form", (form) => form.submit())]);
  } finally {
    await browser.close();
    site.close();
  }
}

main();
