// A user's program, which a release runs with `write`, and the current build with `read`. Each machine appends a word
// to its state and returns all words. There is one member, so that no peer can repair an unreadable directory.
import assert from 'node:assert/strict'
import * as synod from 'synod'

const [mode, port, ...lacks] = process.argv.slice(2)
const words = Array.from({ length: 25 }, (_, i) => `wörd${i} `)

type Machine = synod.Machine<string, string, string> | synod.StorageMachine<unknown, string, unknown>

const machines = new Map<string, Machine>([
  ['value', { initial: () => '', apply: (text: string, word: string) => text + word }],
])
if (!lacks.includes('collections')) {
  const machine = synod.collections({ rows: synod.table<number, string>() }, ({ rows }, word: string) => {
    rows.set(rows.size, word)
    return Array.from({ length: rows.size }, (_, i) => rows.get(i)).join('')
  })
  machines.set('collections', machine)
}
if (!lacks.includes('sqlite')) {
  const machine = (await import('synod/sqlite')).sqlite({
    migrations: ['CREATE TABLE words (id INTEGER PRIMARY KEY, word TEXT)'],
    apply(db, word: string) {
      db.prepare('INSERT INTO words (word) VALUES (?)').run(word)
      const rows = db.prepare<{ word: string }>('SELECT word FROM words ORDER BY id').all()
      return rows.map((row) => row.word).join('')
    },
  })
  machines.set('sqlite', machine)
}

for (const [kind, machine] of machines) {
  const optionsIn = (data: string): synod.ReplicateOptions<unknown, string, unknown, unknown> => ({
    node: 'a',
    members: { a: `127.0.0.1:${port}` },
    data,
    machine,
    snapshotEntries: 10,
  })
  const backup = lacks.includes('replica backups') ? undefined : `${kind}.backup`
  if (mode === 'write') {
    const replica = await synod.replicate(optionsIn(kind))
    for (const word of words) await replica.propose(word)
    if (backup !== undefined) await replica.backup(backup)
    await replica.close()
    continue
  }
  const assertOpens = async (data: string): Promise<void> => {
    const replica = await synod.replicate(optionsIn(data))
    assert.deepEqual({ data, words: await replica.propose('end') }, { data, words: `${words.join('')}end` })
    await replica.close()
  }
  await assertOpens(kind)
  if (backup === undefined) continue
  await synod.restoreFromBackup(optionsIn(`restored-${kind}`), backup)
  await assertOpens(`restored-${kind}`)
}
