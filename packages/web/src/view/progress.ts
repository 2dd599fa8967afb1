// Remembers the student's progress in the browser's local storage. Each stored value is a list of words.

/** The names of the finished lessons. */
const finishedKey = 'synod-finished-lessons'
/** The names of the lessons whose question has got the right answer. */
const answeredKey = 'synod-answered-lessons'
/** A lesson's name, and a page number. */
const bookmarkKey = 'synod-bookmark'

/** The values that the browser has refused to store. They last until the page is closed. */
const unstored = new Map<string, readonly string[]>()

export function finishedLessons(): ReadonlySet<string> {
  return new Set(read(finishedKey))
}

export function markFinished(name: string): void {
  add(finishedKey, name)
}

export function isAnswered(name: string): boolean {
  return read(answeredKey).includes(name)
}

/** The right answer also finishes the lesson. */
export function markAnswered(name: string): void {
  add(answeredKey, name)
  markFinished(name)
}

/** A page of a lesson, counted from 0. */
interface Bookmark {
  readonly name: string
  readonly page: number
}

/** The last page that the student has read in a lesson that was not finished at the time. */
export function bookmark(): Bookmark | undefined {
  const [name, page] = read(bookmarkKey)
  return name === undefined ? undefined : { name, page: Number(page) }
}

/** A look back at a finished lesson does not move the bookmark. */
export function moveBookmark({ name, page }: Bookmark): void {
  if (!finishedLessons().has(name)) write(bookmarkKey, [name, String(page)])
}

function add(key: string, word: string): void {
  const words = read(key)
  if (!words.includes(word)) write(key, [...words, word])
}

// The browser throws a `DOMException` if its storage is blocked or full.

function read(key: string): readonly string[] {
  try {
    return unstored.get(key) ?? localStorage.getItem(key)?.split(' ') ?? []
  } catch (error) {
    if (!(error instanceof DOMException)) throw error
    return []
  }
}

function write(key: string, words: readonly string[]): void {
  try {
    localStorage.setItem(key, words.join(' '))
    unstored.delete(key)
  } catch (error) {
    if (!(error instanceof DOMException)) throw error
    unstored.set(key, words)
  }
}
