// Sends a <form data-progress>, and shows the lines of its answer as they come.

import { ask, parsed, problemOf, showProblem } from "./console.js";

const CUT_OFF = "The connection broke off before the work was done. Send the form again to go on.";

async function* linesOf(response) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (let piece; !(piece = await reader.read()).done; ) {
    const lines = (rest + piece.value).split("\n");
    rest = lines.pop();
    yield* lines.map((line) => JSON.parse(line));
  }
}

async function send(form, fields, signal, bar, status) {
  const body = form.querySelector("[type=file]") ? fields : new URLSearchParams(fields);
  const response = await ask(form.getAttribute("action"), { method: "POST", body, signal });
  for await (const told of linesOf(response)) {
    status.textContent = told.progress ?? told.notice;
    if (told.total) bar.value = told.done / told.total;
    if (told.problem) throw parsed(told.problem).querySelector(".problem");
    if (told.location) {
      sessionStorage.notice = told.notice;
      form.dispatchEvent(new Event("done", { bubbles: true }));
      return location.assign(told.location);
    }
  }
  throw problemOf(CUT_OFF);
}

async function submit(event) {
  event.preventDefault();
  const form = event.target;
  if (form.ariaBusy) return;
  const progress = form.querySelector(".progress");
  const [bar, status, stop] = progress.children;
  const stopping = new AbortController();
  const fields = new FormData(form); // The last problem may hold choices, so it goes only now.
  form.querySelector(":scope > .problem")?.remove();
  form.ariaBusy = "true";
  bar.removeAttribute("value");
  status.textContent = "";
  stop.onclick = () => stopping.abort();
  progress.hidden = bar.hidden = stop.hidden = false;
  try {
    await send(form, fields, stopping.signal, bar, status);
  } catch (problem) {
    if (stopping.signal.aborted) status.append(" Stopped. A few more may have been done.");
    else showProblem(form, problem instanceof Element ? problem : problemOf(CUT_OFF));
  } finally {
    form.ariaBusy = null;
    bar.hidden = stop.hidden = true;
    progress.hidden = !status.textContent;
  }
}

for (const form of document.querySelectorAll("[data-progress]")) {
  form.addEventListener("submit", submit);
  // What was chosen for one file must not hold for the next.
  form.querySelector("[type=file]")?.addEventListener("change", () => {
    form.querySelector(":scope > .problem")?.remove();
  });
}
