import { fileURLToPath } from 'node:url'
import { StoreError } from './store.ts'

/** Where an archive is kept. An S3 `prefix` is empty, or ends with a slash. */
export type StoreLocation =
  | { readonly kind: 'file'; readonly directory: string }
  | { readonly kind: 's3'; readonly bucket: string; readonly prefix: string }

/** Parses an archive's URL, or throws a `StoreError`. No error quotes the URL, which might contain a password. */
export function parseStoreUrl(url: string): StoreLocation {
  if (/^file:/i.test(url)) return parseFileUrl(url)
  if (/^s3:\/\//i.test(url)) return parseS3Url(url)
  throw invalidUrl('must have the form s3://BUCKET/PREFIX or file:///DIRECTORY')
}

function parseFileUrl(url: string): StoreLocation {
  // A URL parser would silently turn `file:archive` into `/archive`, and drop everything after `?` or `#`.
  if (!/^file:\//i.test(url)) throw invalidUrl('must have an absolute path, as in file:///mnt/archive')
  if (/[?#]/.test(url)) throw invalidUrl('takes no parameters. In a path, write ? as %3F and # as %23')

  try {
    return { kind: 'file', directory: fileURLToPath(url) }
  } catch {
    throw invalidUrl('must have three slashes and an absolute path, as in file:///mnt/archive. Write % as %25')
  }
}

/** As in the AWS command line, the prefix is taken literally, without percent-decoding. */
function parseS3Url(url: string): StoreLocation {
  const [bucket = '', ...names] = url.slice('s3://'.length).replace(/\/+$/, '').split('/')

  if (/^s3:\/\/[^/]*(@|:.*@)/i.test(url)) {
    throw invalidUrl('must not contain credentials. Set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY instead')
  }
  if (url.includes('?')) throw invalidUrl('takes no parameters. Set AWS_REGION and AWS_ENDPOINT_URL instead')
  if (!/^[a-z\d][\w.-]*$/i.test(bucket)) {
    throw invalidUrl("must start with a bucket's name, as in s3://bucket/shop. Set AWS_ENDPOINT_URL to name a server")
  }

  // HTTP clients and servers normalize such paths, so objects would not be stored where they are listed.
  if (names.some((name) => name === '' || name === '.' || name === '..')) {
    throw invalidUrl('must not have "//", "." or ".." in its prefix')
  }
  if (/[\p{Cc}\p{Cs}]|\s$/u.test(url)) throw invalidUrl('must not contain control characters, or end with a space')

  return { kind: 's3', bucket, prefix: names.map((name) => `${name}/`).join('') }
}

function invalidUrl(problem: string): StoreError {
  return new StoreError('misconfigured', `the archive's URL ${problem}`)
}
