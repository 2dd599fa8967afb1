import { connect, replicate } from 'synod'
import { sqlite } from 'synod/sqlite'
import { expect, test } from 'vitest'
import { today } from 'synod/internal/runtime'
import { withLedger } from '../fixtures/ledger.ts'

// Goal: a SQLite state machine runs in a simulation, on the simulated disk. `withLedger` only provides the simulation.

const noMembers = ''

test('a simulated member keeps its SQLite database off the real disk, and through a power failure', async () => {
  const database = sqlite({
    execution: 'all',
    migrations: ['CREATE TABLE jobs (id INTEGER PRIMARY KEY)'],
    commands: { add: (db) => db.prepare('INSERT INTO jobs DEFAULT VALUES').run().lastInsertRowid },
  })
  await withLedger(noMembers, async (world) => {
    // A snapshot is taken every 5 entries, so there are some by the time of the power failure. The data folder does not
    // exist on the real disk, so SQLite would fail to open a file there.
    const options = { node: 'a', members: { a: 'a:7000' }, data: 'no/such/folder', insecure: true, snapshotEntries: 5 }
    const clients = { listen: 'a:8000', insecure: true }
    await world.process('a', async () => replicate({ ...options, create: today(), clients, machine: database }))
    const { commands } = connect<typeof database>(['a:8000'])

    for (let id = 1; id <= 20; id++) {
      if (id === 15) world.inject('power-failure', 'a', { duration: 100 })
      expect(await commands.add()).toBe(id)
    }
  })
})
