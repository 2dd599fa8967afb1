import assert from 'node:assert/strict'
import { join } from 'node:path'
import { replicate, restoreFromBackup } from 'synod'
import { sqlite, type ReadonlyDatabase } from 'synod/sqlite'
import { freePorts } from '../free-ports.ts'

const machine = sqlite({
  migrations: ['CREATE TABLE notes (body TEXT)'],
  apply: (db, body: string) => db.prepare('INSERT INTO notes VALUES (?)').run(body).changes,
})

/** Installing a snapshot replaces a database that was open, which Windows refuses unless every handle is closed. */
export async function sqliteSurvivesRestarts(folder: string): Promise<void> {
  const members = { a: `127.0.0.1:${await freePorts(1)}` }
  const original = { node: 'a', data: join(folder, 'original'), members, machine, snapshotEntries: 5, timeout: 60_000 }
  const copy = { ...original, data: join(folder, 'copy') }
  const notes = Array.from({ length: 30 }, (_, i) => `note ${i}`)
  const backup = join(folder, 'backup')

  await using first = await replicate(original)
  for (const note of notes) await first.propose(note)
  await first.close()

  await using restarted = await replicate(original)
  assert.deepEqual(await restarted.read(notesIn), notes)
  await restarted.backup(backup)
  await restarted.close()

  // A restored member installs the backup as its first snapshot.
  await restoreFromBackup(copy, backup)
  await using restored = await replicate(copy)
  await restored.propose('restored')
  assert.deepEqual(await restored.read(notesIn), [...notes, 'restored'])
}

function notesIn(db: ReadonlyDatabase): string[] {
  const rows = db.prepare<{ body: string }>('SELECT body FROM notes ORDER BY rowid').all()
  return rows.map(({ body }) => body)
}
