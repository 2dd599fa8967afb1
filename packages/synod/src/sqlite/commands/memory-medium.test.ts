import { expect, test } from 'vitest'
import { MemoryMedium } from './memory-medium.ts'

function restoredCopyOf(original: MemoryMedium): MemoryMedium {
  const copy = new MemoryMedium()
  const source = original.snapshot()
  const sink = copy.install(function* () {})

  for (let chunk = source.next(); chunk !== undefined; chunk = source.next()) sink.write(chunk)
  sink.finish()
  return copy
}

test('a restored database keeps the rows that were written before an undone DROP TABLE', () => {
  const insertPage = (letter: string) => `INSERT INTO notes VALUES (printf('%.3000c', '${letter}'));`
  const original = new MemoryMedium()
  original.db.exec(`CREATE TABLE notes (text); ${insertPage('a').repeat(3)} DELETE FROM notes WHERE true`)
  const { db } = restoredCopyOf(original)

  db.exec(`BEGIN; ${insertPage('b').repeat(2)}
    SAVEPOINT draft; CREATE TABLE others (text); DROP TABLE notes; ROLLBACK TO draft;
    COMMIT; PRAGMA shrink_memory`)

  const letters = db.prepare('SELECT group_concat(substr(text, 1, 1)) AS letters FROM notes').get()
  expect(letters).toEqual({ letters: 'b,b' })
})
