import { setTimeout as sleep } from 'node:timers/promises'
import { connect } from 'synod'
import { expect, test } from 'vitest'
import { rejected, withLedger } from '../fixtures/ledger.ts'
import { connectAs, hostOf, publicPemOf } from '../fixtures/signed-journal.ts'
import { signingOf, withJournal, type journal, type JournalMember } from '../fixtures/signed-journal.ts'

// Goal: a client with `signing` follows changes of its PBFT cluster, and is refused by a cluster that cannot sign.
// Method: simulated members of a journal, whose command `append` returns the index of its entry.
// `cluster.start('a', 'abcd', { main })` starts a as one of the members a to d, and runs `main` in its process.

const noMembers = ''

test('a client follows the replacement of a member', async () => {
  // Every member runs this, because a PBFT membership change needs the consent of several.
  const replace = async (member: JournalMember): Promise<void> => {
    await sleep(3000)
    await Promise.allSettled([member.addMember('e', `${hostOf('e')}:7000`, { publicKey: publicPemOf('e') })])
    await sleep(5000)
    await Promise.allSettled([member.removeMember('d')])
  }

  await withJournal(noMembers, async (world, cluster) => {
    for (const name of 'abcd') cluster.start(name, 'abcd', { main: replace })
    const { commands } = connectAs('alice')
    await commands.append('before')

    // Start e at about the time when the members add it, and wait until they have removed d.
    await sleep(3000)
    cluster.start('e', 'abcde', { join: true })
    await cluster.untilReady('e')
    const membersKnownToA = (): string[] => cluster.members.get('a')?.members.map(({ name }) => name) ?? []
    while (membersKnownToA().includes('d')) await sleep(100)
    await sleep(5000)
    await commands.append('meanwhile')

    // The client, whose machine is called `test`, needs two signed answers. Of the initial members, it now reaches only
    // a, so the second answer must come from the new member.
    for (const name of 'bcd') world.inject('partition', hostOf(name), { peer: 'test' })
    expect(await commands.append('after')).toBe(2)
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
