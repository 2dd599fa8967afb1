import { connect, Rejected, replicate } from 'synod'
import { expect, test } from 'vitest'
import { machine, withLedger } from '../fixtures/ledger.ts'

// Goal: a failed call names the manual's page on errors exactly once, unless the message is the application's own.
// Method: call one simulated member in every way, directly and through a client.

const noMembers = ''
const namesPageOnce = /^[^/]+ \(docs\/replicate\/errors\.md#codes\)$/

async function startMemberAndClient() {
  const clients = { listen: 'localhost:8000' }
  const member = await replicate({ node: 'a', members: { a: 'localhost:7000' }, data: 'data', machine, clients })
  const client = connect<typeof machine>([clients.listen], { timeout: 5000 })
  return { member, client }
}

test('every kind of call names the page when the member is closed', () =>
  withLedger(noMembers, async () => {
    const { member, client } = await startMemberAndClient()

    await member.close()

    await expect(member.commands.add('entry')).rejects.toThrow(namesPageOnce)
    await expect(member.queries.all()).rejects.toThrow(namesPageOnce)
    await expect(member.propose(['add', 'entry'])).rejects.toThrow(namesPageOnce)
    await expect(member.read()).rejects.toThrow(namesPageOnce)
    await expect(client.commands.add('entry')).rejects.toThrow(namesPageOnce)
    await expect(client.queries.all()).rejects.toThrow(namesPageOnce)
  }))

test('every operation on the cluster names the page when the member is closed', () =>
  withLedger(noMembers, async () => {
    const { member } = await startMemberAndClient()

    await member.close()

    await expect(member.addMember('b', 'localhost:7001')).rejects.toThrow(namesPageOnce)
    await expect(member.promoteMember('a')).rejects.toThrow(namesPageOnce)
    await expect(member.removeMember('a')).rejects.toThrow(namesPageOnce)
    await expect(member.transferLeadership()).rejects.toThrow(namesPageOnce)
    await expect(member.failedTimers()).rejects.toThrow(namesPageOnce)
    await expect(member.retryTimers(['timer'])).rejects.toThrow(namesPageOnce)
    await expect(member.dropTimers(['timer'])).rejects.toThrow(namesPageOnce)
    await expect(member.finalizeUpgrade()).rejects.toThrow(namesPageOnce)
  }))

test("a command's own error keeps its message", () =>
  withLedger(noMembers, async () => {
    const { member, client } = await startMemberAndClient()

    await expect(member.commands.add('bad')).rejects.toThrow(/^a bad entry$/)
    await expect(client.commands.add('bad')).rejects.toThrow(/^a bad entry$/)
  }))

test("the application's own subclass of Rejected passes through a read unchanged", () =>
  withLedger(noMembers, async () => {
    class SoldOut extends Rejected {}
    const { member } = await startMemberAndClient()
    const soldOut = new SoldOut('sold out', { code: 'conflict' })

    const reading = member.read(() => {
      throw soldOut
    })

    await expect(reading).rejects.toBe(soldOut)
  }))
