/**
 * Loads `aws4fetch`, the optional peer dependency that computes AWS signatures.
 *
 * @module
 */
import { StoreError } from '../store.ts'
import type { Credentials } from './settings.ts'

export interface UnsignedRequest {
  readonly method: string
  readonly url: string
  readonly headers: Readonly<Record<string, string>>
  readonly credentials: Credentials
  readonly region: string
  readonly time: Date
}

/** Returns the request's headers, with those of its signature added. */
export type Sign = (request: UnsignedRequest) => Promise<Record<string, string>>

export async function loadSigner(): Promise<Sign> {
  let library
  try {
    // A bundler must not fail if the package is absent. For esbuild the `try` says so, and for webpack the comment.
    // oxlint-disable-next-line no-restricted-imports -- an optional peer dependency
    library = await import(/* webpackIgnore: true */ 'aws4fetch')
  } catch (error) {
    const message = 'an archive on S3 needs the package aws4fetch. Install it with `npm install aws4fetch`'
    throw new StoreError('misconfigured', message, error)
  }

  const { AwsV4Signer } = library
  return async ({ credentials, time, ...request }) => {
    const { sessionToken = '', ...keys } = credentials
    const datetime = time.toISOString().replaceAll(/[:-]|\.\d+/g, '')
    const signer = new AwsV4Signer({ ...request, ...keys, sessionToken, datetime, service: 's3' })

    const { headers } = await signer.sign()
    return Object.fromEntries(headers)
  }
}
