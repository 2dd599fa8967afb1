import { randomBytes, randomUUID } from 'node:crypto'
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest'
import { type Garage, hasGarage, startGarage } from '../../../../../../../verify/garage.ts'
import { patient } from '../../../../../test/fixtures/replicate/scripted-s3.ts'
import { listKeys, readObject, testStoreContract } from '../../../../../test/fixtures/replicate/store-contract.ts'
import type { ArchiveStore } from '../store.ts'
import { S3Client } from './client.ts'
import { openS3Store } from './s3-store.ts'
import type { S3Options } from './settings.ts'

// Goal: a real S3 server accepts the store's requests and signatures.

type Provider = NonNullable<S3Options['credentials']>

const mebibyte = 1024 * 1024
const day = 24 * 60 * 60 * 1000

describe.runIf(hasGarage)('an archive on Garage', () => {
  let garage: Garage

  beforeAll(async () => {
    garage = await startGarage()
  }, 120_000)
  afterAll(async () => garage[Symbol.asyncDispose]())

  async function openEmpty({ prefix = '', bucket = garage.bucket, variables = {} } = {}): Promise<ArchiveStore> {
    return openS3Store(
      { bucket, prefix: `${randomUUID()}${prefix}/` },
      { ...garage.environment, ...variables },
      { timing: patient },
    )
  }

  testStoreContract(openEmpty)

  test('is reached with options alone, and with new keys once the server refuses the old ones', async () => {
    const { AWS_ACCESS_KEY_ID = '', AWS_SECRET_ACCESS_KEY = '', AWS_ENDPOINT_URL_S3, AWS_REGION } = garage.environment
    const credentials = vi
      .fn<Provider>()
      .mockResolvedValueOnce({ accessKeyId: 'GK-revoked', secretAccessKey: 'revoked' })
      .mockResolvedValue({ accessKeyId: AWS_ACCESS_KEY_ID, secretAccessKey: AWS_SECRET_ACCESS_KEY })
    const options = { credentials, endpoint: AWS_ENDPOINT_URL_S3, region: AWS_REGION, timing: patient }
    const store = await openS3Store({ bucket: garage.bucket, prefix: `${randomUUID()}/` }, {}, options)

    await store.put('a', Buffer.from('1'))

    expect(String(await readObject(store, 'a'))).toBe('1')
    expect(credentials).toHaveBeenCalledTimes(2)
  })

  test.each([8 * mebibyte, 8 * mebibyte + 1, 17 * mebibyte])('returns an object of %i bytes', async (size) => {
    const store = await openEmpty()
    const bytes = randomBytes(size)

    await store.put('large', [bytes.subarray(0, 1000), bytes.subarray(1000)])

    expect(bytes.equals(await readObject(store, 'large'))).toBe(true)
  })

  test('discards the parts of an upload that is aborted', async () => {
    const store = await openEmpty()
    const controller = new AbortController()
    const unfinished = async (): Promise<string | undefined> =>
      /Unfinished uploads:\s+(\d+)/.exec(await garage.command('bucket', 'info', garage.bucket))?.[1]
    async function* body(): AsyncIterable<Uint8Array> {
      yield Buffer.alloc(9 * mebibyte)
      await expect.poll(unfinished, { timeout: 20_000 }).toBe('1')
      controller.abort('closing')
    }

    await expect(store.put('large', body(), { signal: controller.signal })).rejects.toBe('closing')

    await expect.poll(unfinished, { timeout: 20_000 }).toBeUndefined()
    expect(await listKeys(store)).toEqual([])
  })

  test('takes a prefix with special characters literally', async () => {
    const store = await openEmpty({ prefix: `/a b+c%2F&=#!'()*<>"\\:@~/ü😀` })

    await store.put('a', Buffer.from('1'))
    await store.put('b', Buffer.from('2'))

    expect(await listKeys(store, '', { after: 'a' })).toEqual(['b'])
    expect(String(await readObject(store, 'a'))).toBe('1')
  })

  test('lists more objects than fit on a page', async () => {
    const store = await openEmpty()
    const keys = ['log/1', 'log/2', 'log/3', 'log/4', 'log/5']
    for (const key of keys) await store.put(key, new Uint8Array())

    // By default, a page has 1,000 objects. Ask the server for pages of two.
    // oxlint-disable-next-line typescript/unbound-method -- the spy calls it with its client
    const { send } = S3Client.prototype
    using requests = vi.spyOn(S3Client.prototype, 'send').mockImplementation(function (this: S3Client, request) {
      return send.call(this, { ...request, query: { ...request.query, 'max-keys': '2' } })
    })

    expect(await listKeys(store, 'log/')).toEqual(keys)
    expect(requests).toHaveBeenCalledTimes(3)
  })

  test("works although this machine's clock is days behind, and lists the server's times", async () => {
    const store = await openEmpty()
    const realNow = Date.now
    const now = vi.spyOn(Date, 'now').mockImplementation(() => realNow() - 3 * day)
    onTestFinished(() => now.mockRestore())

    await store.put('a', Buffer.from('1'))

    const { value } = await store.list('')[Symbol.asyncIterator]().next()
    expect(value).toEqual({ key: 'a', size: 1, modifiedAt: expect.toSatisfy((time) => time > Date.now() + day) })
  })

  test.each([
    { advice: 'Create the bucket', settings: { bucket: 'absent' } },
    { advice: 'Set AWS_REGION to', settings: { variables: { AWS_REGION: 'eu-west-1' } } },
    { advice: 'Check AWS_ACCESS_KEY_ID', settings: { variables: { AWS_ACCESS_KEY_ID: 'GK-hunter2' } } },
    { advice: 'AWS_SECRET_ACCESS_KEY', settings: { variables: { AWS_SECRET_ACCESS_KEY: 'hunter2' } } },
  ])('a wrong setting is not an empty archive, and the error says: $advice', async ({ advice, settings }) => {
    const store = await openEmpty(settings)

    const outcomes = await Promise.allSettled([listKeys(store), readObject(store, 'a')])

    expect(outcomes).toMatchObject([
      { reason: { code: 'unavailable', message: expect.stringContaining(advice) } },
      { reason: { code: 'unavailable', message: expect.not.stringContaining('hunter2') } },
    ])
  })
})
