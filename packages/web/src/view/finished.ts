// Remembers in the browser's local storage which lessons the student has finished.

/** The stored value is a list of lesson names, separated by spaces. */
const storageKey = 'synod-finished-lessons'

/** The finished lessons that are known so far. If the browser denies storage, they last until the page is closed. */
const finished = new Set<string>()

/** The lessons that were finished during this visit, together with the stored ones. */
export function finishedLessons(): ReadonlySet<string> {
  ifStorageAllowed(() => {
    const storedNames = localStorage.getItem(storageKey)?.split(' ') ?? []
    for (const name of storedNames) finished.add(name)
  })
  return finished
}

export function markFinished(name: string): void {
  finished.add(name)
  ifStorageAllowed(() => localStorage.setItem(storageKey, [...finishedLessons()].join(' ')))
}

/** Ignores the `DOMException` that the browser throws if storage is blocked or full. */
function ifStorageAllowed(use: () => void): void {
  try {
    use()
  } catch (error) {
    if (!(error instanceof DOMException)) throw error
  }
}
