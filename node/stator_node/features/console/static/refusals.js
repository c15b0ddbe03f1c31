// The answer may stand above or below the form that asks for it.
document.addEventListener("answered", () =>
  document.getElementById("answer").scrollIntoView({ block: "nearest" }),
);
