import { expect, test, vi } from 'vitest'
import { patient, refuse, respond, scriptedS3, type Step } from '../../../../../test/fixtures/replicate/scripted-s3.ts'
import type { S3Options } from './settings.ts'

// Goal: the option `credentials` is called when its keys are needed, and its failures are those of the store.

type Provider = NonNullable<S3Options['credentials']>

const bytes = Buffer.from('bytes')
const stored = respond(200, '', { etag: '"1"' })

function keys(sessionToken: string, minutesLeft: number): Awaited<ReturnType<Provider>> {
  const expiration = new Date(Date.now() + minutesLeft * 60_000)
  return { accessKeyId: 'role-id', secretAccessKey: 'role-secret', sessionToken, expiration }
}

/** Returns a step that stores an object, and adds the request's session token to `tokens`. */
function noteTokenIn(tokens: unknown[]): Step {
  return (response, request) => {
    tokens.push(request.headers['x-amz-security-token'])
    stored(response, request)
  }
}

test('requests share the keys until those are about to expire', async () => {
  const tokens: unknown[] = []
  const credentials = vi.fn<Provider>().mockResolvedValueOnce(keys('old', 4)).mockResolvedValue(keys('new', 60))
  const { store } = await scriptedS3([noteTokenIn(tokens)], patient, { credentials })

  await Promise.all([store.put('a', bytes), store.put('b', bytes)])
  await store.put('c', bytes)
  await store.put('d', bytes)

  expect(tokens).toEqual(['old', 'old', 'new', 'new'])
  expect(credentials).toHaveBeenCalledTimes(2)
})

test('a request is repeated with new keys if the server says that they have expired', async () => {
  const tokens: unknown[] = []
  const credentials = vi.fn<Provider>().mockResolvedValueOnce(keys('old', 60)).mockResolvedValue(keys('new', 60))
  const { store } = await scriptedS3([refuse(400, 'ExpiredToken'), noteTokenIn(tokens)], patient, { credentials })

  await store.put('a', bytes)

  expect(tokens).toEqual(['new'])
})

test('a refusal of the new keys too names the option, and quotes no key', async () => {
  const credentials = vi.fn<Provider>().mockResolvedValue(keys('token', 60))
  const { store, requests } = await scriptedS3([refuse(403, 'AccessDenied', 'role-id')], patient, { credentials })

  await expect(store.put('a', bytes)).rejects.toThrow('[redacted]. Check the keys that `archive.credentials` returns')

  expect(requests).toHaveLength(2)
})

test('keys that are still valid are used while their renewal fails', async () => {
  const tokens: unknown[] = []
  const credentials = vi.fn<Provider>().mockResolvedValueOnce(keys('old', 4)).mockRejectedValue(new Error('no role'))
  const { store } = await scriptedS3([noteTokenIn(tokens)], patient, { credentials })

  await store.put('a', bytes)
  await store.put('b', bytes)

  expect(tokens).toEqual(['old', 'old'])
})

test.each([
  { fault: 'has failed: no role', provide: async () => Promise.reject(new Error('no role')) },
  { fault: 'has not returned', provide: async () => new Promise(() => undefined) },
  { fault: 'must return `accessKeyId`', provide: async () => ({ AccessKeyId: 'id' }) },
  { fault: 'must return its `expiration`', provide: async () => ({ ...keys('token', 60), expiration: 'soon' }) },
])('the store is unavailable for one request if the function $fault', async ({ fault, provide }) => {
  const credentials = vi
    .fn<Provider>()
    .mockImplementationOnce(provide as Provider)
    .mockResolvedValue(keys('token', 60))
  const { store } = await scriptedS3([stored], { ...patient, stallTimeout: 1000 }, { credentials })

  const failure = { code: 'unavailable', message: expect.stringContaining(fault) }
  await expect(store.put('a', bytes)).rejects.toMatchObject(failure)

  await expect(store.put('a', bytes)).resolves.toBeUndefined()
})

test('a request that waits for keys ends as soon as it is aborted', async () => {
  const controller = new AbortController()
  const credentials = async (): Promise<never> => new Promise(() => setImmediate(() => controller.abort('closing')))
  const { store } = await scriptedS3([stored], patient, { credentials })

  await expect(store.put('a', bytes, { signal: controller.signal })).rejects.toBe('closing')
})
