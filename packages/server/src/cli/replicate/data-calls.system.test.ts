import { connectAdmin } from 'synod/internal/replicate/admin'
import { expect, onTestFinished, test } from 'vitest'
import { Cluster } from '../../../test/fixtures/replicate/sum-cluster.ts'
import { callMember } from './data-calls.ts'

// This release refuses an operation of a later one in the same words as earlier releases refuse `query` or `write`.
test('a member that lacks an operation is reported as needing an upgrade', async () => {
  const cluster = await Cluster.withPortsFor(1)
  await cluster.start('a')
  const member = await connectAdmin(cluster.clientAddress('a'), { timeout: 30_000 })
  onTestFinished(() => member.close())

  await expect(callMember(member, 'later')).rejects.toThrow('member a runs a release of Synod without this command')
})
