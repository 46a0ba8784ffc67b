/** Filters and copy buttons. They are hidden until it runs, so the report also reads well where scripts are blocked. */
export const script = `
const form = document.querySelector('form');
const status = document.querySelector('[role=status]');
const cards = [...document.querySelectorAll('article')];

function filter() {
  const { text, ...chosen } = Object.fromEntries(new FormData(form));
  const words = text.toLowerCase().split(/\\s+/);
  for (const card of cards) {
    const hasWords = words.every((word) => card.dataset.text.includes(word));
    card.hidden = !hasWords || Object.entries(chosen).some(([key, value]) => value && card.dataset[key] !== value);
  }
  const shown = cards.filter((card) => !card.hidden).length;
  status.textContent = shown === 0 ? 'No finding matches these filters.' : 'Showing ' + shown + ' of ' + cards.length;
}

async function copy(button) {
  const code = button.previousElementSibling;
  getSelection().selectAllChildren(code);
  try {
    await navigator.clipboard.writeText(code.textContent);
    button.textContent = 'Copied';
  } catch {
    button.textContent = 'Selected';
  }
  setTimeout(() => (button.textContent = 'Copy'), 2000);
}

if (form) {
  form.hidden = false;
  form.addEventListener('input', filter);
  form.addEventListener('submit', (event) => event.preventDefault());
  // The fields are cleared only after the event.
  form.addEventListener('reset', () => setTimeout(filter));
  // A browser restores the fields when the user comes back to the page.
  addEventListener('pageshow', filter);
}
for (const button of document.querySelectorAll('.command button')) {
  button.hidden = false;
  button.addEventListener('click', () => copy(button));
}
`;
