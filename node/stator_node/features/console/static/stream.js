// Asks for a stream's records in rounds, and keeps the place between them.

import { ask, parsed, showProblem } from "./console.js";

// Who asks a shard twice within a second takes the place of one of its two readers.
const ROUND_MILLISECONDS = 1200;

const form = document.getElementById("following");
const [records, state, pause] = ["records", "state", "pause"].map((id) =>
  document.getElementById(id),
);
let isPaused = false;

// Gives whether the stream goes on.
async function round() {
  const body = new URLSearchParams(new FormData(form));
  const answer = parsed(await (await ask(form.action, { method: "POST", body })).text());
  const place = answer.getElementById("place");
  form.elements.place.value = place.value;
  form.querySelector(".problem")?.remove();
  records.prepend(...answer.querySelectorAll(".record"));
  for (const old of [...records.children].slice(Number(form.dataset.most))) {
    if (!old.open && !old.matches(":focus-within")) old.remove();
  }
  const said = answer.getElementById("state").textContent;
  if (!isPaused && state.textContent !== said) state.textContent = said;
  return !place.hasAttribute("data-has-ended");
}

async function follow() {
  for (let goesOn = true; goesOn; ) {
    try {
      if (!isPaused && !document.hidden) goesOn = await round();
    } catch (problem) {
      if (form.querySelector(".problem")?.textContent !== problem.textContent) {
        showProblem(form, problem);
      }
    }
    await new Promise((resolve) => setTimeout(resolve, ROUND_MILLISECONDS));
  }
  pause.disabled = true;
}

if (form) {
  form.elements.place.value = ""; // A browser may restore it with the page, but not the records.
  pause.addEventListener("click", () => {
    isPaused = !isPaused;
    pause.textContent = isPaused ? "Resume" : "Pause";
    state.textContent = isPaused ? "Paused. It goes on where it stopped." : "Going on…";
  });
  follow();
}
