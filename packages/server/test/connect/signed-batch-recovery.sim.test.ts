import { writeCommandBatch } from 'synod/internal/machine'
import { Link, questionOf, readAnswer, signBatch } from 'synod/internal/replicate'
import { expect, test } from 'vitest'
import { keyOf } from '../fixtures/mock-member.ts'
import { connectAs, hostOf, privateKeyOf } from '../fixtures/signed-journal.ts'
import { withJournal, type JournalMember } from '../fixtures/signed-journal.ts'

// Goal: a PBFT member can still sign ("vouch for") the outcomes of a client's batch after it has recovered. Method:
// `withJournal('abcd', …)` simulates members a to d, and the test asks single members about a batch of its own. The
// command `append` adds a text and returns its index, but throws for "bad". The command `reflect` changes nothing.

/** Returns the outcomes that one member signs for a batch. With `proposes`, it is also asked to propose the batch. */
async function outcomesAt(
  member: string,
  batch: string,
  { proposes }: { proposes: boolean },
): Promise<readonly string[] | undefined> {
  // A `Link` is the client's connection to one member. The request `vouch` asks for a signed answer about a batch.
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

  // `readAnswer` verifies that this member has signed the answer to this question. Its `fields` are the outcomes.
  return readAnswer(questionOf('commands', batch), text, new Set([keyOf(member)]))?.fields
}

/** Returns a batch of encoded commands that Alice has signed for this member's cluster. */
function batchFor(member: JournalMember | undefined, commands: readonly string[]): string {
  const cluster = member?.['replica'].parts.settings.cluster ?? ''
  // This is the client's first batch (`sequence`), and so its oldest unfinished one (`lowest`). The client knows of no
  // applied commands yet (`since`).
  const head = { cluster, signer: keyOf('alice'), id: 'test', sequence: 1, lowest: 1, since: 0 }
  return writeCommandBatch(head, commands, (text) => signBatch(text, privateKeyOf('alice')))
}

test('members vouch for the outcomes of a batch after a restart, and after a snapshot has skipped it', async () => {
  await withJournal('abcd', async (world, cluster) => {
    const batch = batchFor(cluster.members.get('a'), ['["append","one"]', '["append","bad"]'])
    // d is down while the batch is applied. `inject` returns the function that ends the fault.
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

    // The first command has returned index 0, and the second has thrown. Proposing the batch again applies nothing.
    expect(outcomes).toEqual(['0', expect.stringContaining('a bad entry')])
    expect(await outcomesAt('b', batch, { proposes: true })).toEqual(outcomes)
    expect(await outcomesAt('d', batch, { proposes: false })).toEqual(outcomes)
    expect(await queries.count()).toBe(1)
  })
})
