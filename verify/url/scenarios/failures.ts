import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { nodes } from '../cluster.ts'
import { column, type Scenario, type Site } from '../scenario.ts'
import { failureOf, openSession, type Session, type SessionClient } from '../sessions.ts'

// What a client sees when members die or restart.

/** Longer than the time after which HAProxy closes an idle connection. */
const idleMs = 65_000

/** Go and `turso-serverless` report only an error's message, and not its code. */
const notApplied = /SQLITE_BUSY|the transaction was lost/

/** In the worst case, every third insert reaches member a with a probability of only one half. */
const insertsMax = 100

const createNotes = 'CREATE TABLE notes (text TEXT)'

function insert(text: string): string {
  return `INSERT INTO notes VALUES ('${text}')`
}

async function copiesOf(site: Site, text: string): Promise<unknown> {
  const [count] = await column(site, `SELECT count(*) FROM notes WHERE text = '${text}'`)
  return count
}

async function commitNote(session: Session, text: string): Promise<void> {
  await session.run('BEGIN')
  await session.run(insert(text))
  await session.run('COMMIT')
}

/** Inserts different notes until member a has died between committing one and responding. Returns that one. */
async function insertUntilDeath(site: Site, session: Session): Promise<{ text: string; failure: string | undefined }> {
  await site.cluster.ask('a', { type: 'die-before-response', text: 'fatal' })
  const doomed = site.cluster.processOf('a')

  // Go's client closes its previous stream in a request that races with the insert. So even with round robin, it is
  // chance which of two members gets an insert.
  for (let attempt = 1; attempt <= insertsMax; attempt++) {
    const text = `fatal ${attempt}`
    const failure = await failureOf(session, insert(text))

    // The client can learn of the death before this process does.
    await Promise.race([doomed.ended(), sleep(200)])
    if (failure !== undefined || !doomed.isRunning) return { text, failure }
  }
  throw new Error('no insert has reached member a')
}

export function failures(client: SessionClient): Scenario {
  return async (site, check) => {
    const { cluster } = site
    await site.client.execute(createNotes)
    await using session = await openSession(client, site)

    await check('a transaction whose member dies writes nothing, and the connection works after ROLLBACK', async () => {
      await session.run('BEGIN')
      await session.run(insert('lost'))

      await cluster.processOf(await cluster.owner()).kill()

      // Both of the other members get one of these.
      const second = await failureOf(session, insert('lost'))
      const third = await failureOf(session, insert('lost'))
      assert.match(second ?? 'it succeeded', notApplied)
      assert.ok(third !== undefined, 'a later statement has run outside the transaction')

      await session.run('ROLLBACK')
      await commitNote(session, 'after the rollback')

      assert.equal(await copiesOf(site, 'lost'), 0)
      assert.equal(await copiesOf(site, 'after the rollback'), 1)
    })
    await site.heal()

    await check('a write whose member dies before its response fails, and is applied once', async () => {
      const { text, failure } = await insertUntilDeath(site, session)
      await cluster.processOf('a').ended()
      await site.heal()

      assert.equal(await copiesOf(site, text), 1)
      assert.ok(failure !== undefined, 'the client has reported a success')
      assert.doesNotMatch(failure, notApplied)
    })
  }
}

/** Also shows that the check above can fail. */
export const unsafeRetries: Scenario = async (site, check) => {
  await site.client.execute(createNotes)
  await site.useUnsafeRetries()
  await using session = await openSession('libsql-client', site)

  await check('the setting against which the manual warns applies a write twice, and reports a success', async () => {
    const { text, failure } = await insertUntilDeath(site, session)
    await site.heal()

    assert.equal(failure, undefined)
    assert.equal(await copiesOf(site, text), 2)
  })
}

export const idlePython: Scenario = async (site, check) => {
  await site.client.execute(createNotes)
  await using libsql = await openSession('python-libsql', site)
  await using serverless = await openSession('python-serverless', site)

  async function useConnections(text: string): Promise<void> {
    for (const session of [libsql, serverless]) {
      await session.run(insert(text))
      await commitNote(session, text)
      await session.run('SELECT * FROM notes')
    }
    assert.equal(await copiesOf(site, text), 4)
  }

  await check('a connection works after a minute', async () => {
    await useConnections('before the pause')

    await sleep(idleMs)

    await useConnections('after the pause')
  })

  await check('a connection works after a rolling restart', async () => {
    for (const node of nodes) {
      const stopping = site.cluster.processOf(node)
      stopping.signal('SIGTERM')
      await stopping.succeeded()
      await site.heal()
    }

    await useConnections('after the restart')
  })
}
