import { expect, test, vi } from 'vitest'
import { grpcCodes } from '../../../server/test/fixtures/grpc-codes.ts'
import { startedNode } from '../../../server/test/fixtures/started-node.ts'
import { noSpace } from '../../../synod/src/member/disk/disk-space.ts'
import { connectForTest } from '../../test/fixtures/client/connect-for-test.ts'

// A client leaves a member whose disk is full. The two members here are independent, so their revisions show which of
// them got a write.

test('a write leaves a member whose disk is full, and reports the disk if no member is left', async () => {
  const first = await startedNode()
  const second = await startedNode()
  vi.spyOn(first.replica, 'submit').mockImplementation((_, context) => context.failed(noSpace()))

  await connectForTest([first.url, second.url]).put('a', '1')
  // A new store is at revision 1, so the second member has applied the write.
  expect(second.etcd.member.store.revision).toBe(2)

  // A lease is a write too, and must also succeed.
  const ttlSeconds = 60
  await connectForTest([first.url, second.url]).lease(ttlSeconds)

  const refusal = {
    name: 'Rejected',
    code: grpcCodes.resourceExhausted,
    message: expect.stringContaining('the disk is full'),
  }
  await expect(connectForTest([first.url]).put('a', '1')).rejects.toMatchObject(refusal)
})
