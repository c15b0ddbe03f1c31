// Adds and removes the indexes of a new table.

const indexes = document.getElementById("indexes");
const adding = document.getElementById("add-index");
let count = 0;

adding.addEventListener("click", () => {
  const fields = document.getElementById("index").innerHTML.replaceAll("NUMBER", ++count);
  indexes.insertAdjacentHTML("beforeend", fields);
  indexes.lastElementChild.querySelector("input").focus();
});

indexes.addEventListener("click", (event) => {
  if (!event.target.matches("[data-remove]")) return;
  event.target.closest("fieldset").remove();
  adding.focus();
});
