/**
 * Uploads an object in bounded memory: a small one with one request, and a large one in parts.
 *
 * @module
 */
import { chunksOf, type ObjectBody, StoreError } from '../store.ts'
import type { S3Client, S3Request } from './client.ts'
import { textOf } from './xml.ts'

/** What all requests of one upload share. */
type Target = Pick<S3Request, 'action' | 'path' | 'signal'>

interface Part {
  readonly bytes: Uint8Array
  readonly isLast: boolean
}

const mebibyte = 1024 * 1024

export async function upload(client: S3Client, target: Target, body: ObjectBody, expectedBytes: number): Promise<void> {
  let uploadId: string | undefined
  const etags: string[] = []

  try {
    for await (const { bytes, isLast } of partsOf(body, partSizeFor(expectedBytes))) {
      if (isLast && uploadId === undefined) {
        await client.send({ ...target, method: 'PUT', body: bytes, expects: 'ETag' })
        return
      }

      uploadId ??= await begin(client, target)
      const query = { partNumber: String(etags.length + 1), uploadId }
      const { headers } = await client.send({ ...target, method: 'PUT', query, body: bytes, expects: 'ETag' })
      etags.push(String(headers.etag))

      if (isLast) await complete(client, target, uploadId, etags)
    }
  } catch (error) {
    if (uploadId === undefined) throw error

    // The server charges for the parts until they are discarded. If that fails too, the first error matters more.
    const [discarded] = await Promise.allSettled([discard(client, target, uploadId)])
    if (discarded.status === 'fulfilled' || !(error instanceof StoreError)) throw error
    throw new StoreError(error.code, `${error.message}. An incomplete multipart upload may remain`, discarded.reason)
  }
}

async function begin(client: S3Client, target: Target): Promise<string> {
  const expects = { element: 'UploadId' }
  const { xml } = await client.send({ ...target, method: 'POST', query: { uploads: '' }, expects })
  return String(textOf(xml, 'UploadId'))
}

async function complete(client: S3Client, target: Target, uploadId: string, etags: readonly string[]): Promise<void> {
  const parts = etags.map((etag, i) => `<Part><PartNumber>${i + 1}</PartNumber><ETag>${etag}</ETag></Part>`)
  const body = Buffer.from(`<CompleteMultipartUpload>${parts.join('')}</CompleteMultipartUpload>`)

  const headers = { 'content-type': 'application/xml' }
  const expects = { element: 'CompleteMultipartUploadResult' }
  const request = { ...target, method: 'POST', query: { uploadId }, headers, body, expects } as const
  const { errorCode } = await client.send({ ...request, tolerates: ['NoSuchUpload'] })
  if (errorCode === undefined) return

  // An earlier attempt may have completed the upload, and lost its response. An older object with this key is as good,
  // because a snapshot's or a segment's key says what it holds.
  const firstByte = { range: 'bytes=0-0' }
  const found = await client.send({
    ...target,
    method: 'GET',
    headers: firstByte,
    expects: 'ETag',
    tolerates: ['NoSuchKey'],
  })
  if (found.errorCode !== undefined)
    throw client.failure(target.action, 'the server has discarded the upload (NoSuchUpload)')
}

/** It has a signal of its own, because that of the upload may be the reason for discarding it. */
async function discard(client: S3Client, target: Target, uploadId: string): Promise<void> {
  const signal = AbortSignal.timeout(client.timing.discardTimeout)
  await client.send({ ...target, method: 'DELETE', query: { uploadId }, tolerates: ['NoSuchUpload'], signal })
}

/** Cuts a body into parts. There is always a last part, and it is empty only if the body is. */
async function* partsOf(body: ObjectBody, partSize: number): AsyncIterable<Part> {
  let pieces: Uint8Array[] = []
  let free = partSize

  for await (const chunk of chunksOf(body)) {
    let rest = chunk
    while (rest.length > free) {
      const bytes = Buffer.concat([...pieces, rest.subarray(0, free)])
      rest = rest.subarray(free)
      pieces = []
      free = partSize
      yield { bytes, isLast: false }
    }

    pieces.push(rest)
    free -= rest.length
  }

  yield { bytes: Buffer.concat(pieces), isLast: true }
}

/** S3 allows 10,000 parts of at least 5 MiB, and some servers require equal sizes. A tenth of the parts are spare. */
export function partSizeFor(expectedBytes: number): number {
  const neededMebibytes = Math.ceil(expectedBytes / 9000 / mebibyte)
  return Math.max(8, neededMebibytes) * mebibyte
}
