import {
  type ArchiveStore,
  checkKey,
  isKey,
  type ListOptions,
  missingObject,
  type ObjectBody,
  type PutOptions,
  type StoreCallOptions,
  type StoredObject,
} from '../store.ts'
import { S3Client, type S3Timing } from './client.ts'
import type { Environment, S3Options } from './settings.ts'
import { loadSigner } from './signer.ts'
import { upload } from './upload.ts'
import { elementsOf, textOf } from './xml.ts'

/** An object is read in ranges of this size. A broken connection repeats only one, and a slow reader holds none open. */
const rangeBytes = 4 * 1024 * 1024

/** A failed read discards all of a restore's work, so it is repeated for about 25 seconds, and not just for one. */
const readAttempts = 9

const defaultTiming: S3Timing = { stallTimeout: 20_000, firstBackoff: 200, discardTimeout: 3000 }

interface OpenOptions extends S3Options {
  readonly timing?: S3Timing
  /** Whether the process may exit during a request. */
  readonly isBackground?: boolean
}

/** Opens a store without contacting it. `prefix` is empty, or ends with a slash. */
export async function openS3Store(
  { bucket, prefix }: { readonly bucket: string; readonly prefix: string },
  environment: Environment,
  { timing = defaultTiming, isBackground = false, ...s3Options }: OpenOptions,
): Promise<ArchiveStore> {
  const url = `s3://${bucket}/${prefix}`.slice(0, -1)
  const client = new S3Client({ url, bucket, environment, s3Options, timing, isBackground, sign: await loadSigner() })
  return new S3Store(url, prefix, client)
}

/** An archive in a bucket of Amazon S3, or of a server with the same API. */
class S3Store implements ArchiveStore {
  readonly url: string
  /** The start of the keys of all of this archive's objects in the bucket. */
  private readonly root: string
  private readonly client: S3Client

  constructor(url: string, root: string, client: S3Client) {
    this.url = url
    this.root = root
    this.client = client
  }

  async put(key: string, body: ObjectBody, { signal, expectedBytes = 0 }: PutOptions = {}): Promise<void> {
    checkKey(key)
    await upload(this.client, { action: `write ${key}`, path: this.root + key, signal }, body, expectedBytes)
  }

  async *get(key: string, { signal }: StoreCallOptions = {}): AsyncIterable<Uint8Array> {
    checkKey(key)
    const action = `read ${key}`
    const request = { action, method: 'GET', path: this.root + key, expects: 'ETag', signal } as const
    let firstEtag: string | undefined

    for (let offset = 0, size = Infinity; offset < size;) {
      // An empty object has no first byte, so S3 rejects any range of it.
      const tolerates = offset === 0 ? ['NoSuchKey', 'InvalidRange'] : ['NoSuchKey']
      const range = `bytes=${offset}-${offset + rangeBytes - 1}`
      const response = await this.client.send({ ...request, headers: { range }, tolerates, attempts: readAttempts })
      if (response.errorCode === 'NoSuchKey') throw missingObject(this, key)
      if (response.errorCode === 'InvalidRange') return

      firstEtag ??= response.headers.etag
      if (response.headers.etag !== firstEtag) throw this.client.failure(action, 'it was replaced meanwhile. Try again')

      // A server may respond with the whole object, and then names no range.
      const received = response.chunks.reduce((sum, chunk) => sum + chunk.length, 0)
      const contentRange = response.headers['content-range'] ?? `bytes 0-${received - 1}/${received}`
      const [start, total = ''] = contentRange.split('/')
      const isExpected = start === `bytes ${offset}-${offset + received - 1}` && /^\d+$/.test(total)
      if (!isExpected) throw this.client.failure(action, 'the server sent another range than was requested')

      yield* response.chunks
      offset += received
      size = Number(total)
    }
  }

  async *list(prefix: string, { after = '', signal }: ListOptions = {}): AsyncIterable<StoredObject> {
    const action = 'list the objects'
    const request = { action, method: 'GET', path: '', expects: { element: 'ListBucketResult' }, signal } as const
    let position: Record<string, string> = after === '' ? {} : { 'start-after': this.root + after }
    let previousKey = after

    for (;;) {
      const query = { 'list-type': '2', prefix: this.root + prefix, ...position }
      const { xml } = await this.client.send({ ...request, query })

      for (const object of this.objectsIn(xml)) {
        // Amazon's directory buckets list keys in any order, and a restore would take that for missing objects.
        if (object.key <= previousKey) throw this.client.failure(action, 'the server does not list keys in order')
        previousKey = object.key
        yield object
      }

      // A page may be short or empty even if more follow.
      if (textOf(xml, 'IsTruncated') === 'false') return
      const token = textOf(xml, 'NextContinuationToken') ?? ''
      if (token === '' || token === position['continuation-token']) {
        throw this.client.failure(action, 'the server did not name the next page. It must support ListObjectsV2')
      }
      position = { 'continuation-token': token }
    }
  }

  async delete(key: string, { signal }: StoreCallOptions = {}): Promise<void> {
    checkKey(key)
    const path = this.root + key
    await this.client.send({ action: `delete ${key}`, method: 'DELETE', path, tolerates: ['NoSuchKey'], signal })
  }

  private objectsIn(page: string): StoredObject[] {
    return elementsOf(page, 'Contents').flatMap((contents) => {
      const path = textOf(contents, 'Key')
      const size = Number(textOf(contents, 'Size'))
      if (path === undefined || !path.startsWith(this.root) || !Number.isSafeInteger(size)) {
        throw this.client.failure('list the objects', 'the server listed an object with an invalid key or size')
      }

      const key = path.slice(this.root.length)
      if (!isKey(key)) return []

      const modifiedAt = Date.parse(textOf(contents, 'LastModified') ?? '')
      return Number.isNaN(modifiedAt) ? { key, size } : { key, size, modifiedAt }
    })
  }
}
