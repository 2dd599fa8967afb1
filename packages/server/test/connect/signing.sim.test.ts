import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'synod'
import { writeCommandBatch } from 'synod/internal/machine'
import { Link, questionOf, readAnswer, signBatch } from 'synod/internal/replicate'
import { expect, test } from 'vitest'
import { rejected, withLedger } from '../fixtures/ledger.ts'
import { keyOf } from '../fixtures/mock-member.ts'
import { addressesOf, connectAs, hostOf, privateKeyOf, publicPemOf } from '../fixtures/signed-journal.ts'
import { signingOf, withJournal, type journal, type JournalMember } from '../fixtures/signed-journal.ts'

// Goal: a client with `signing` works with correct PBFT members. It sends its calls in signed batches, and the members
// sign ("vouch for") the outcomes. Method: simulated members. See lying-members.sim.test.ts for Byzantine members.
//
// `withJournal('abcd', …)` starts members a to d. With '', the test starts them itself. `connectAs` gives a client with
// that name's key. The command `append` adds a trimmed text and returns its index. Only Alice and Bob may call it, and
// it throws for "bad". The command `reflect` returns its input, and the query `text` a string of the given length.

test('the members check each call of a batch by itself', async () => {
  await withJournal('abcd', async () => {
    const client = connectAs('alice')
    const commands = client.commands as Record<string, (input?: unknown) => Promise<unknown>>
    const queries = client.queries as Record<string, (input?: unknown) => Promise<unknown>>
    const rich = new Map([[1n, new Date(0)]])

    const calls = [
      { call: commands['append']?.('  trimmed  '), expected: 0 },
      { call: commands['reflect']?.(rich), expected: rich },
      {
        call: commands['append']?.(7),
        expected: {
          name: 'Rejected',
          detail: { code: 'invalid', issues: [{ message: 'expected a string', path: [] }] },
        },
      },
      {
        call: commands['append']?.('bad'),
        expected: { ...rejected('thrown'), cause: { name: 'RangeError', message: 'a bad entry' } },
      },
      // `purge` and `secret` are internal. `lookUp` and `find` have an asynchronous schema.
      { call: commands['purge']?.(), expected: rejected('undeclared') },
      { call: commands['missing']?.(), expected: rejected('undeclared') },
      {
        call: commands['lookUp']?.(1),
        expected: { ...rejected('malformed'), message: expect.stringContaining('use a synchronous schema') },
      },
      { call: queries['secret']?.(), expected: rejected('undeclared') },
      { call: queries['find']?.(1), expected: rejected('malformed') },
      // This query returns `Math.random()`, so the members do not agree on its result.
      {
        call: queries['random']?.(),
        expected: { ...rejected('malformed'), message: expect.stringContaining('different results') },
      },
    ]
    const responses = await Promise.all(calls.map(async ({ call }) => call?.catch((error: unknown) => error)))

    expect(responses).toMatchObject(calls.map(({ expected }) => expected))
    expect(await client.queries.all()).toEqual([{ text: 'trimmed', author: 'alice' }])
  })
})

test('a command without a signature has no signer', async () => {
  await withJournal('abcd', async () => {
    const { commands } = connect<typeof journal>(addressesOf('a'))

    expect(await commands.reflect(1)).toBe(1)
    await expect(commands.append('unsigned')).rejects.toThrow('only Alice and Bob may write')
  })
})

test('a subscription resumes after a position, and is refused after a wrong one', async () => {
  await withJournal('abcd', async () => {
    const client = connectAs('alice')
    const events = client.subscribe()
    await Promise.all([client.commands.append('one'), client.commands.append('two')])
    const { value: first } = await events.next()

    expect(await client.subscribe({ after: first.position }).next()).toMatchObject({ value: { event: 'two' } })
    // A position with a wrong checksum, one beyond the last event, and a malformed one.
    for (const after of ['0000000000000001-00000000', '0000000000000009-00000000', 'two\nlines'])
      await expect(client.subscribe({ after }).next()).rejects.toMatchObject(rejected('position-unknown'))
  })
})

test('long inputs and results arrive, and those beyond the limits are refused', async () => {
  await withJournal('abcd', async () => {
    const { commands, queries } = connectAs('alice')
    const long = 'é'.repeat(300_000)

    expect((await commands.reflect(long)) === long).toBe(true)
    // The limit for an input is 12 MiB, and each of these characters takes two bytes.
    await expect(commands.reflect('é'.repeat(7 * 2 ** 20))).rejects.toMatchObject(rejected('too-large'))

    // A batch's results are cut off after 1 MiB, so the client has to send the third query again.
    const texts = await Promise.all([1, 2, 3].map(async () => queries.text(600_000)))
    expect(texts.map(({ length }) => length)).toEqual([600_000, 600_000, 600_000])
  })
})

/** Returns the outcomes that one member signs for a batch. With `proposes`, it is also asked to propose the batch. */
async function outcomesAt(
  member: string,
  batch: string,
  { proposes }: { proposes: boolean },
): Promise<readonly string[] | undefined> {
  const text = await new Promise<string>((resolve, reject) => {
    void new Link({
      address: `${hostOf(member)}:8000`,
      client: 'test',
      tls: undefined,
      silenceMs: 2000,
      welcomed: (link) =>
        link.request({ type: 'vouch', about: 'commands', proposes }, batch, { text: resolve, failed: reject }),
      ended: (_, { reason }) => reject(new Error(reason)),
    })
  })
  return readAnswer(questionOf('commands', batch), text, new Set([keyOf(member)]))?.fields
}

/** Returns a batch of encoded commands that Alice has signed for this member's cluster. */
function batchFor(member: JournalMember | undefined, commands: readonly string[]): string {
  const cluster = member?.['replica'].parts.settings.cluster ?? ''
  const head = { cluster, signer: keyOf('alice'), id: 'test', sequence: 1, lowest: 1, since: 0 }
  return writeCommandBatch(head, commands, (text) => signBatch(text, privateKeyOf('alice')))
}

test('members vouch for the outcomes of a batch after a restart, and after a snapshot has skipped it', async () => {
  await withJournal('abcd', async (world, cluster) => {
    const batch = batchFor(cluster.members.get('a'), ['["append","one"]', '["append","bad"]'])
    const startD = world.inject('crash', hostOf('d'))
    const outcomes = await outcomesAt('a', batch, { proposes: true })

    // Members take a snapshot every 40 entries, so d misses enough commands to need one.
    const { commands, queries } = connectAs('bob')
    for (let round = 0; round < 45; round++) await commands.reflect(round)

    // Restart b too. Forget the old member objects first, so that `untilReady` waits for the new ones.
    cluster.members.clear()
    world.inject('crash', hostOf('b'), { duration: 100 })
    startD()
    await cluster.untilReady('bd')

    expect(outcomes).toEqual(['0', expect.stringContaining('a bad entry')])
    expect(await outcomesAt('b', batch, { proposes: true })).toEqual(outcomes)
    expect(await outcomesAt('d', batch, { proposes: false })).toEqual(outcomes)
    expect(await queries.count()).toBe(1)
  })
})

test('a client follows the replacement of a member', async () => {
  // Every member runs this, because a PBFT membership change needs the consent of several.
  const replace = async (member: JournalMember): Promise<void> => {
    await sleep(3000)
    await Promise.allSettled([member.addMember('e', `${hostOf('e')}:7000`, { publicKey: publicPemOf('e') })])
    await sleep(5000)
    await Promise.allSettled([member.removeMember('d')])
  }

  await withJournal('', async (world, cluster) => {
    for (const name of 'abcd') cluster.start(name, 'abcd', { main: replace })
    const { commands } = connectAs('alice')
    await commands.append('before')

    // Start e at about the time when the members add it, and wait until they have removed d.
    await sleep(3000)
    cluster.start('e', 'abcde', { join: true })
    await cluster.untilReady('e')
    while (cluster.members.get('a')?.members.some(({ name }) => name === 'd') === true) await sleep(100)
    await sleep(5000)
    await commands.append('meanwhile')

    // The client, whose machine is called `test`, needs two signed answers. Of the initial members, it now reaches only
    // a, so the second answer must come from the new member.
    for (const name of 'bcd') world.inject('partition', hostOf(name), { peer: 'test' })
    expect(await commands.append('after')).toBe(2)
  })
})

test('a client is refused until the upgrade is finalized', async () => {
  const finalize = async (member: JournalMember): Promise<void> => {
    await sleep(5000)
    await member.finalizeUpgrade()
  }

  await withJournal('', async (_, cluster) => {
    for (const name of 'abcd') cluster.start(name, 'abcd', { holdUpgrade: true, main: finalize })
    await cluster.untilReady('abcd')
    const { commands } = connectAs('alice')

    await expect(commands.append('early')).rejects.toThrow('needs a finalized upgrade')
    await sleep(7000)
    expect(await commands.append('later')).toBe(0)
  })
})

test('a client is refused by a cluster that runs Raft', async () => {
  await withLedger('abcd', async () => {
    const addresses = ['a:8000', 'b:8000', 'c:8000', 'd:8000']
    const { commands } = connect<typeof journal>(addresses, { signing: signingOf('alice', 'abcd') })

    const failure = await commands.append('').catch((error: unknown) => error)
    expect(failure).toMatchObject(rejected('denied'))
    expect(String(failure)).toContain('this cluster does not run pbft')
  })
})
