// The editor. The server converts its text: JavaScript's JSON would round numbers.

import { ask, showProblem } from "./console.js";
import "./item_progress.js";

const byId = (id) => document.getElementById(id);
const editor = byId("editor");
const { text, kept, form } = editor.elements;
const switches = editor.querySelectorAll("[data-form]");
let isEdited = false;

async function switchTo(wanted) {
  if (form.value === wanted || editor.ariaBusy) return;
  editor.querySelector(":scope > .problem")?.remove();
  editor.ariaBusy = "true";
  text.readOnly = true;
  try {
    const body = new URLSearchParams(new FormData(editor));
    const shown = await (await ask(editor.dataset.convert, { method: "POST", body })).json();
    [text.value, kept.value, form.value] = [shown.text, shown.kept, wanted];
    text.setSelectionRange(0, 0);
    byId("note").textContent = shown.note;
    for (const each of switches) each.ariaPressed = String(each.dataset.form === wanted);
  } catch (problem) {
    showProblem(editor, problem);
  } finally {
    editor.ariaBusy = null;
    text.readOnly = false;
  }
}

function showPlace() {
  const lines = text.value.slice(0, text.selectionStart).split("\n");
  byId("place").textContent = `Line ${lines.length}, column ${lines.at(-1).length + 1}.`;
}

// A browser does not scroll to a selection that a script makes, but to the caret on focus.
function revealSelection() {
  const { selectionStart: start, selectionEnd: end } = text;
  text.setSelectionRange(start, start);
  text.blur();
  text.focus({ preventScroll: false });
  text.setSelectionRange(start, end);
}

for (const each of switches) each.addEventListener("click", () => switchTo(each.dataset.form));
for (const name of ["keyup", "click", "select"]) text.addEventListener(name, showPlace);
text.addEventListener("input", () => {
  isEdited = true;
  byId("question").replaceChildren();
});
text.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && (event.ctrlKey || event.metaKey)) editor.requestSubmit();
});
new MutationObserver(() => {
  if (Number(editor.querySelector(":scope > .problem")?.dataset.line)) revealSelection();
}).observe(editor, { childList: true });
editor.addEventListener("answered", () => byId("question").firstElementChild.focus());
document.addEventListener("done", () => (isEdited = false));
byId("cancel").addEventListener("click", () => (isEdited = false));
addEventListener("beforeunload", (event) => isEdited && event.preventDefault());
