// Fetches the page every few seconds and swaps it in. Without this script the page reloads itself.
"use strict";

const interval = 5000;
const timeout = 4000;
const age = document.getElementById("age");
const spoken = document.getElementById("spoken");
let fresh = Date.now();
let since = document.body.dataset.now;

// Keeps the focus, and which queues are expanded.
function replace(next) {
  const main = document.querySelector("main");
  const active = document.activeElement && document.activeElement.closest("details");
  for (const queue of main.querySelectorAll("details")) {
    const same = next.getElementById(queue.id);
    if (same) same.open = queue.open;
  }
  const headline = next.querySelector("h1").textContent;
  if (headline !== main.querySelector("h1").textContent) spoken.textContent = headline;
  main.replaceWith(document.adoptNode(next.querySelector("main")));
  const again = active && document.getElementById(active.id);
  if (again) again.querySelector("summary").focus({ preventScroll: true });
  document.title = next.title;
  since = next.body.dataset.now;
}

async function refresh() {
  if (document.hidden || !getSelection().isCollapsed) return;
  try {
    const answer = await fetch(location.href, { cache: "no-store", signal: AbortSignal.timeout(timeout) });
    if (!answer.ok) throw new Error(answer.status);
    replace(new DOMParser().parseFromString(await answer.text(), "text/html"));
    fresh = Date.now();
  } catch {
    // warnIfStale reports it.
  }
}

// A stale page must not look healthy.
function warnIfStale() {
  const old = Date.now() - fresh > 3 * interval && !document.hidden && getSelection().isCollapsed;
  age.textContent = old ? "rabbitonce does not answer: what you see is from " + since + ". Is the process running?" : "";
  age.hidden = !old;
}

setInterval(refresh, interval);
setInterval(warnIfStale, 1000);
document.addEventListener("visibilitychange", () => {
  if (!document.hidden) {
    fresh = Math.max(fresh, Date.now() - 2 * interval);
    refresh();
  }
});
