// Adds live progress and keys. Every page works without this script.
"use strict";

const byID = id => document.getElementById(id);
const gone = "The console does not answer. Is it still running?";

async function ask(address) {
  const answer = await fetch(address);
  if (!answer.ok) throw new Error(answer.status);
  return answer.json();
}

async function followTask(task) {
  const bar = task.querySelector("progress"), text = task.querySelector("[role=status]");
  let leaving = false;
  addEventListener("beforeunload", () => { leaving = true; }); // the end of the task must not overrule a click
  try {
    for (;;) {
      const now = await ask("progress?task=" + task.dataset.task);
      if (now.done) return leaving || location.replace(task.dataset.next);
      if (now.total > 0) Object.assign(bar, { max: now.total, value: now.read });
      text.textContent = now.text;
    }
  } catch {
    if (!leaving) text.textContent = gone;
  }
}

// The button that removes dead letters waits for the export, as the server does.
function followExport(step) {
  const link = step.querySelector("a"), text = step.querySelector("[role=status]"), unsaved = step.querySelector("input");
  let saved = false, following = false;
  const update = () => { step.closest("form").querySelector(".confirm").disabled = !saved && !unsaved.checked; };
  unsaved.addEventListener("change", update);
  addEventListener("pageshow", update);
  update();
  link.addEventListener("click", async () => {
    if (following) return;
    following = true;
    try {
      while (!saved) {
        await new Promise(later => setTimeout(later, 300));
        const now = await ask("exported?plan=" + step.dataset.plan);
        text.textContent = now.text;
        saved = Boolean(now.done);
      }
      link.classList.remove("primary");
    } catch {
      text.textContent = gone;
    }
    following = false;
    update();
  });
}

// The address always has the ticks, so that they outlast a reload, and a row that moves to another page keeps its own.
function followTicks(bar) {
  const form = bar.closest("form"), boxes = [...form.querySelectorAll("[type=checkbox]")];
  const elsewhere = bar.querySelector("[name=ticks]")?.value.split(".") ?? [];
  const ticked = () => [...elsewhere, ...boxes.filter(box => box.checked).map(box => box.name.replace("tick-", ""))];
  const withTicks = address => {
    const url = new URL(address);
    for (const name of [...url.searchParams.keys()]) if (name.startsWith("tick")) url.searchParams.delete(name);
    if (ticked().length) url.searchParams.set("ticks", ticked().join("."));
    return url;
  };
  const update = () => {
    byID("ticked").textContent = ticked().length + " ticked" + (elsewhere.length ? ", " + elsewhere.length + " not on this page" : "");
    history.replaceState(null, "", withTicks(location));
  };
  form.addEventListener("change", update);
  addEventListener("pageshow", update);
  for (const link of document.querySelectorAll("[data-keeps-ticks]")) {
    link.addEventListener("click", () => { link.href = withTicks(link.href); });
  }
  byID("tick-all").addEventListener("click", event => {
    event.preventDefault();
    for (const box of boxes) box.checked = true;
    update();
  });
  bar.querySelector(".key").hidden = false;
}

async function loadWholeBody(details) {
  if (!details.open || details.classList.contains("loaded")) return;
  const text = details.querySelector("pre");
  text.textContent = "Reading…";
  try {
    const answer = await fetch(details.dataset.body);
    text.textContent = answer.ok ? await answer.text() : "It could not be read. The dead letter's own page says why.";
    details.classList.toggle("loaded", answer.ok);
  } catch {
    text.textContent = gone;
  }
}

function offerCopy(button) {
  const field = byID(button.dataset.copy);
  button.hidden = false;
  button.addEventListener("click", async () => {
    try {
      await navigator.clipboard.writeText(field.value);
      button.textContent = "Copied";
    } catch {
      field.select();
      button.textContent = "Copy the selection";
    }
  });
}

addEventListener("keydown", event => {
  const typing = event.target.matches("textarea, input:not([type=checkbox])"), modified = event.ctrlKey || event.metaKey;
  if (event.key === "/" && !typing && !modified && byID("search")) {
    event.preventDefault();
    byID("search").focus();
    byID("search").select();
  } else if (event.key.toLowerCase() === "a" && !typing && !modified && !event.altKey) {
    byID("actions")?.querySelector("button").focus();
  } else if (event.key === "Enter" && modified && event.target.matches("textarea")) {
    event.target.form?.requestSubmit();
  }
});

byID("editor")?.addEventListener("toggle", event => event.target.open && event.target.querySelector("textarea")?.focus());
if (byID("export")) followExport(byID("export"));
if (byID("actions")) followTicks(byID("actions"));
for (const details of document.querySelectorAll(".whole")) details.addEventListener("toggle", () => loadWholeBody(details));
document.querySelectorAll("[data-copy]").forEach(offerCopy);
if (byID("task")) {
  followTask(byID("task"));
} else if (!location.search.includes("token=")) { // a reload does not repeat the last outcome
  const address = new URL(location);
  for (const name of ["task", "after"]) address.searchParams.delete(name);
  history.replaceState(null, "", address);
}
