import { hash } from 'node:crypto'
import { describe, expect, test } from 'vitest'
import {
  page,
  patient,
  refuse,
  respond,
  scriptedS3,
  type Step,
} from '../../../../../test/fixtures/replicate/scripted-s3.ts'
import { listKeys, readObject } from '../../../../../test/fixtures/replicate/store-contract.ts'
import { partSizeFor } from './upload.ts'

// Goal: the store survives, or reports, the faults that a healthy server cannot be made to show.
// Method: a local server sends scripted responses.

const bytes = Buffer.from('bytes')
const stored = respond(200, '', { etag: '"1"' })
const hangUp: Step = (response) => void response.destroy()
const neverRespond: Step = () => undefined

function range(text: string, contentRange: string, etag = '"1"'): Step {
  return respond(206, text, { etag, 'content-range': `bytes ${contentRange}` })
}

describe('a request', () => {
  test('is repeated after transient failures', async () => {
    const { store, requests } = await scriptedS3([
      refuse(503, 'SlowDown'),
      hangUp,
      refuse(400, 'RequestTimeout'),
      stored,
    ])

    await store.put('a', bytes)

    expect(requests).toEqual(Array(4).fill('PUT /bucket/shop/a'))
  })

  test.each([
    { step: respond(502), attempts: 4, message: 'status 502' },
    { step: respond(200, '<html>'), attempts: 4, message: 'the address of an S3 API' },
    { step: refuse(507, 'XMinioStorageFull', 'The disk is full'), attempts: 1, message: 'The disk is full' },
    { step: respond(307, '', { location: '/elsewhere' }), attempts: 1, message: 'status 307' },
  ])('fails after $attempts attempts with: $message', async ({ step, attempts, message }) => {
    const { store, requests } = await scriptedS3([step])

    await expect(store.put('a', bytes)).rejects.toThrow(message)

    expect(requests).toHaveLength(attempts)
  })

  test.each([
    { when: 'before its response', step: neverRespond },
    { when: 'in its body', step: ((response) => void response.writeHead(200).write('x')) satisfies Step },
  ])('fails if it stalls $when', async ({ step }) => {
    const { store } = await scriptedS3([step], { ...patient, stallTimeout: 20 })

    await expect(readObject(store, 'a')).rejects.toThrow('has stalled')
  })

  test('ends as soon as it is aborted', async () => {
    const controller = new AbortController()
    const { store, requests } = await scriptedS3([() => controller.abort('closing')])

    await expect(store.put('a', bytes, { signal: controller.signal })).rejects.toBe('closing')

    expect(requests).toHaveLength(1)
  })

  test('carries the current session token', async () => {
    const echoToken: Step = (response, request) => {
      respond(200, String(request.headers['x-amz-security-token']), { etag: '"1"' })(response, request)
    }
    const { store, environment } = await scriptedS3([echoToken])

    environment['AWS_SESSION_TOKEN'] = 'renewed'

    expect(String(await readObject(store, 'a'))).toBe('renewed')
  })

  test('carries the MD5 hash of its body, which a bucket with Object Lock requires', async () => {
    const large = Buffer.alloc(3 * 2 ** 20 + 1, 'abc')
    const hashes: unknown[] = []
    const noteHash: Step = (response, request) => {
      hashes.push(request.headers['content-md5'])
      stored(response, request)
    }
    const { store } = await scriptedS3([noteHash])

    await store.put('a', large)

    expect(hashes).toEqual([hash('md5', large, 'base64')])
  })

  test('fails without quoting credentials or control characters', async () => {
    const { store } = await scriptedS3([refuse(403, 'Denied', 'the-key-id\u001Bthe-secret&#10;the-token')])

    await expect(store.delete('a')).rejects.toThrow(/Denied \(status 403\): \[redacted] \[redacted] \[redacted]$/)
  })
})

describe('a multipart upload', () => {
  const twoParts = Buffer.alloc(8 * 1024 * 1024 + 1)
  const begun = respond(200, '<InitiateMultipartUploadResult><UploadId>u+1</UploadId></InitiateMultipartUploadResult>')

  test('is completed again after an error or a cut inside a 200 response', async () => {
    const completed = respond(200, '<CompleteMultipartUploadResult xmlns="s3"></CompleteMultipartUploadResult>')
    const cut = respond(200, '  \n  ')
    const { store, requests } = await scriptedS3([begun, stored, stored, refuse(200, 'InternalError'), cut, completed])

    await store.put('a', twoParts)

    expect(requests.slice(3)).toEqual(Array(3).fill('POST /bucket/shop/a?uploadId=u%2B1'))
  })

  test('succeeds if only the response to its completion was lost', async () => {
    const { store, requests } = await scriptedS3([begun, stored, stored, hangUp, refuse(404, 'NoSuchUpload'), stored])

    await store.put('a', twoParts)

    expect(requests.at(-1)).toBe('GET /bucket/shop/a')
  })

  test('fails if the server has discarded it', async () => {
    const discarded = refuse(404, 'NoSuchUpload')
    const { store } = await scriptedS3([begun, stored, stored, discarded, refuse(404, 'NoSuchKey'), discarded])

    await expect(store.put('a', twoParts)).rejects.toThrow('has discarded the upload')
  })

  test('of a terabyte has parts of one size, which is large enough for the limit of 10,000', async () => {
    const terabyte = 10 ** 12
    const { store, requests } = await scriptedS3([stored])

    await store.put('a', twoParts, { expectedBytes: terabyte })

    expect(requests).toEqual(['PUT /bucket/shop/a'])
    expect(terabyte / partSizeFor(terabyte)).toBeLessThan(10_000)
  })

  test('fails and is discarded after a permanent error inside a 200 response', async () => {
    const { store, requests } = await scriptedS3([begun, stored, stored, refuse(200, 'InvalidPart'), respond(204)])

    await expect(store.put('a', twoParts)).rejects.toThrow('InvalidPart')

    expect(requests.at(-1)).toBe('DELETE /bucket/shop/a?uploadId=u%2B1')
  })

  test('reports its first error if it cannot be discarded', async () => {
    const { store } = await scriptedS3([begun, refuse(403, 'QuotaExceeded'), refuse(403, 'AccessDenied')])

    await expect(store.put('a', twoParts)).rejects.toThrow(/QuotaExceeded.*may remain/)
  })
})

describe('a download', () => {
  test('outlasts an outage that would fail another request', async () => {
    const outage = Array<Step>(8).fill(refuse(503, 'SlowDown'))
    const { store } = await scriptedS3([range('ab', '0-1/4'), ...outage, range('cd', '2-3/4')])

    expect(String(await readObject(store, 'a'))).toBe('abcd')
  })

  test('repeats only the range that was cut off', async () => {
    const cutOff: Step = (response) => {
      response.writeHead(206, { etag: '"1"', 'content-length': 2 }).write('c', () => response.destroy())
    }
    const { store } = await scriptedS3([range('ab', '0-1/4'), cutOff, range('cd', '2-3/4')])

    expect(String(await readObject(store, 'a'))).toBe('abcd')
  })

  test.each([
    { fault: 'was replaced', second: range('cd', '2-3/4', '"2"') },
    { fault: 'another range', second: range('ab', '0-1/4') },
    { fault: 'InvalidRange', second: refuse(416, 'InvalidRange') },
  ])('never joins pieces that do not belong together: $fault', async ({ fault, second }) => {
    const { store } = await scriptedS3([range('ab', '0-1/4'), second])

    await expect(readObject(store, 'a')).rejects.toThrow(fault)
  })

  test("does not take a proxy's 404 for a missing object", async () => {
    const { store } = await scriptedS3([respond(404, 'Not Found')])

    await expect(readObject(store, 'a')).rejects.toMatchObject({ code: 'unavailable' })
  })
})

describe('a listing', () => {
  test("continues after an empty page, and leaves out objects that are not Synod's", async () => {
    const { store, requests } = await scriptedS3([
      page(['shop/', 'shop/a'], '1'),
      page([], '2&amp;='),
      page(['shop/b', 'shop/my notes']),
    ])

    expect(await listKeys(store)).toEqual(['a', 'b'])
    expect(requests.at(-1)).toBe('GET /bucket/?list-type=2&prefix=shop%2F&continuation-token=2%26%3D')
  })

  test.each([
    { fault: 'lacks the element', step: respond(200, '<ListBucketResult><IsTruncated>false</IsTruncated>') },
    { fault: 'did not name the next page', step: page(['shop/a'], '') },
    { fault: 'in order', step: page(['shop/b', 'shop/a']) },
    { fault: 'invalid key', step: page(['other/a']) },
  ])('fails instead of being incomplete: $fault', async ({ fault, step }) => {
    const { store } = await scriptedS3([step])

    await expect(listKeys(store)).rejects.toThrow(fault)
  })
})
