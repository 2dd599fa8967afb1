// Remembers in the browser's local storage which lessons the student has finished.

const key = 'synod-finished-lessons'

/** Holds the progress of this visit if the browser denies storage. */
const finished = new Set<string>()

export function finishedLessons(): ReadonlySet<string> {
  ifStorageAllowed(() => {
    for (const name of localStorage.getItem(key)?.split(' ') ?? []) finished.add(name)
  })
  return finished
}

export function markFinished(name: string): void {
  finished.add(name)
  ifStorageAllowed(() => localStorage.setItem(key, [...finishedLessons()].join(' ')))
}

/** Ignores the `DOMException` that the browser throws if storage is blocked or full. */
function ifStorageAllowed(use: () => void): void {
  try {
    use()
  } catch (error) {
    if (!(error instanceof DOMException)) throw error
  }
}
