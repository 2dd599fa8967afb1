import { pathToFileURL } from 'node:url'
import { expect, test, vi } from 'vitest'
import { clusterOf, column, open, patiently } from '../../test/fixtures/libsql/members.ts'
import { folder } from '../../test/fixtures/sqlite-store.ts'
import { freePorts } from '../../../../verify/free-ports.ts'
import { silent } from '../replicate/options.ts'
import { today } from '../runtime/creation-consent.ts'

// Goal: members begin an empty history only with a current consent. Method: real members on empty directories.

const secret = 's'.repeat(32)
const expired = { create: '2020-01-01' }
const refusal = { code: 'directory', message: expect.stringMatching(/set `create: '\d{4}-\d\d-\d\d'`/) }

test('a single member with a token needs the consent only for its first start', async () => {
  const config = { data: folder(), http: { listen: `127.0.0.1:${await freePorts(1)}`, token: secret } }
  const refused = open({ ...config, ...expired })
  await expect(refused.member).rejects.toMatchObject(refusal)
  await refused.close()

  const first = open({ ...config, create: today() })
  await first.execute('CREATE TABLE t AS SELECT 1 AS v')
  await first.close()

  expect(await column(open({ ...config, ...expired }), 'SELECT v FROM t')).toEqual([1])
})

test('a member without a sign of a deployment needs none, and a value that is not a date is refused', async () => {
  expect(await column(open({ data: folder(), create: undefined }), 'SELECT 1')).toEqual([1])
  expect(() => open({ data: folder(), create: 'true' })).toThrow('YYYY-MM-DD')
})

test('the restore of an empty archive needs the consent', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const archive = { url: pathToFileURL(folder()).href, restore: true }
  await expect(open({ data: folder(), archive, ...expired }).member).rejects.toMatchObject(refusal)

  const starts = [a, b].map(async (member) => open({ ...member, archive, ...expired }).member)

  await expect(Promise.race(starts)).rejects.toMatchObject(refusal)
})

test('members without their volumes wait, until one of them has the consent', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const info = vi.fn<(message: string) => void>()
  const first = open({ ...a, secret, ...expired, log: { ...silent, info } })
  const second = open({ ...b, secret, ...expired })
  await expect.poll(() => info.mock.calls.join(), patiently).toContain('begins only with your consent')

  await second.close()
  open({ ...b, secret, create: today() })

  expect(await column(first, 'SELECT 1')).toEqual([1])
})

test('without `auto`, a late founder needs no consent, but a founder that has lost its volume formats no other', async () => {
  const { a, b } = await clusterOf('a', 'b')
  const common = { secret, join: false }
  const early = open({ ...b, ...common, ...expired })
  await expect(early.member).rejects.toMatchObject(refusal)
  await early.close()

  await open({ ...a, ...common, create: today() }).member
  const late = open({ ...b, ...common, ...expired })
  await late.execute('CREATE TABLE t (v)')
  await late.close()

  await expect(open({ ...b, ...common, ...expired, data: folder() }).member).rejects.toThrow('has already run')
})
