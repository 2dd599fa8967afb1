// A user's program, which a release runs with `write`, and the current build with `read`. Each machine appends a word
// to its state and returns all words. There is one member, so that no peer can repair an unreadable directory.
import assert from 'node:assert/strict'
import * as synod from 'synod'
import type { Database } from 'synod/sqlite'

const [mode, port, ...lacks] = process.argv.slice(2)
const words = Array.from({ length: 25 }, (_, i) => `wörd${i} `)

const migrations = ['CREATE TABLE words (id INTEGER PRIMARY KEY, word TEXT)']

function appendToTable({ rows }: { readonly rows: synod.Table<number, string> }, word: string): string {
  rows.set(rows.size, word)
  return Array.from({ length: rows.size }, (_, i) => rows.get(i)).join('')
}

function appendToDatabase(db: Database, word: string): string {
  db.prepare('INSERT INTO words (word) VALUES (?)').run(word)
  const rows = db.prepare<{ word: string }>('SELECT word FROM words ORDER BY id').all()
  return rows.map((row) => row.word).join('')
}

type Options = synod.ReplicateOptions<unknown, unknown, unknown, unknown>

const machines = new Map<string, unknown>([
  ['value', { initial: () => '', apply: (text: string, word: string) => text + word }],
])
if (!lacks.includes('collections'))
  machines.set('collections', synod.collections({ rows: synod.table<number, string>() }, appendToTable))
if (!lacks.includes('sqlite'))
  machines.set('sqlite', (await import('synod/sqlite')).sqlite({ migrations, apply: appendToDatabase }))
if (!lacks.includes('leader execution')) {
  const tables = { rows: synod.table<number, string>() }
  const inTables = synod.collections(tables, { execution: 'leader', commands: { append: appendToTable } })
  machines.set('collections-on-leader', inTables)

  const { sqlite } = await import('synod/sqlite')
  machines.set('sqlite-on-leader', sqlite({ execution: 'leader', migrations, commands: { append: appendToDatabase } }))
}

for (const [kind, machine] of machines) {
  const commandOf = (word: string): unknown => (kind.endsWith('on-leader') ? ['append', word] : word)
  const optionsIn = (data: string): Options => ({
    node: 'a',
    members: { a: `127.0.0.1:${port}` },
    data,
    machine: machine as Options['machine'],
    snapshotEntries: 10,
  })
  const backup = lacks.includes('replica backups') ? undefined : `${kind}.backup`
  if (mode === 'write') {
    const replica = await synod.replicate(optionsIn(kind))
    for (const word of words) await replica.propose(commandOf(word))
    if (backup !== undefined) await replica.backup(backup)
    await replica.close()
    continue
  }
  const assertOpens = async (data: string): Promise<void> => {
    const replica = await synod.replicate(optionsIn(data))
    assert.deepEqual({ data, words: await replica.propose(commandOf('end')) }, { data, words: `${words.join('')}end` })
    await replica.close()
  }
  await assertOpens(kind)
  if (backup === undefined) continue
  await synod.restoreFromBackup(optionsIn(`restored-${kind}`), backup)
  await assertOpens(`restored-${kind}`)
}
