// Sorts the rows of a page by a column: ascending, descending, and as they were read again.
// The server has ranked each column's values (see sorting.py), so nothing is compared here.

const NEXT = { none: "ascending", ascending: "descending", descending: "none" };
const asRead = new WeakMap();

export function sortBy(heading, direction) {
  const table = heading.closest("table");
  table.dispatchEvent(new Event("sorting", { bubbles: true }));
  if (!asRead.has(table)) asRead.set(table, [...table.tBodies[0].rows]);
  const ranks = heading.dataset.ranks.split(" ").map(Number);
  const sign = direction === "descending" ? -1 : 1;
  const rows = asRead.get(table).map((row, at) => ({ row, rank: ranks[at] }));
  if (direction !== "none") {
    // An item that lacks the attribute has a negative rank, and comes last either way.
    rows.sort((a, b) => (a.rank < 0) - (b.rank < 0) || sign * (a.rank - b.rank));
  }
  table.tBodies[0].append(...rows.map(({ row }) => row));
  for (const each of table.tHead.rows[0].cells) each.ariaSort = null;
  if (direction !== "none") heading.ariaSort = direction;
  table.parentElement.previousElementSibling.hidden = direction === "none";
  heading.dispatchEvent(new Event("sorted", { bubbles: true }));
}

document.addEventListener("click", ({ target }) => {
  const heading = target.closest("[data-ranks]");
  if (heading) sortBy(heading, NEXT[heading.ariaSort ?? "none"]);
});
