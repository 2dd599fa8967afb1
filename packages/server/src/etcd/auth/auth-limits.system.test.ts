import { expect, test } from 'vitest'
import { enableAuth, nodeAndClient } from '../../../test/fixtures/auth/authenticated-node.ts'
import { grpcCodes } from '../../../test/fixtures/grpc-codes.ts'

// Roles, sessions and alarms do not count toward the quota, so they have limits of their own, which keep them from
// filling the heap. `enableAuth` turns authentication on, and returns the tokens of its users.

test('roles cannot fill the heap', async () => {
  const { client } = await nodeAndClient()
  const addLargeRole = async (letter: string): Promise<unknown> =>
    client.call('Auth/RoleAdd', { name: letter.repeat(1_000_000) })

  // The budget has space for four roles with names of a megabyte.
  for (const letter of 'abcd') expect(await addLargeRole(letter)).toHaveProperty('header')

  expect(await addLargeRole('e')).toMatchObject({ error: { code: grpcCodes.resourceExhausted } })
})

test('a user with a very long name cannot start a session', async () => {
  const { client } = await nodeAndClient()
  const name = 'n'.repeat(600)
  await client.call('Auth/UserAdd', { name, password: 'p' })
  await enableAuth(client)

  expect(await client.call('Auth/Authenticate', { name, password: 'p' })).toMatchObject({
    error: { code: grpcCodes.invalidArgument },
  })
})

test('the 257th alarm is refused', async () => {
  const { node, client } = await nodeAndClient()
  const { root } = await enableAuth(client)
  const noSpace = 1
  for (let member = 1n; member <= 256n; member++)
    node.etcd.member.store.apply({ type: 'alarm', on: true, alarm: noSpace, member, quotaBytes: 0 })

  const alarm = { action: 'ACTIVATE', alarm: 'NOSPACE', memberID: '999' }
  expect(await client.call('Maintenance/Alarm', alarm, { token: root })).toMatchObject({
    error: { code: grpcCodes.resourceExhausted },
  })
})
