/**
 * Reads the S3 settings from the `AWS_*` environment variables. Profiles and instance roles are not used.
 *
 * @module
 */
import { StoreError } from '../store.ts'

export type Environment = Readonly<Record<string, string | undefined>>

export interface Credentials {
  readonly accessKeyId: string
  readonly secretAccessKey: string
  readonly sessionToken: string | undefined
}

export function credentialsFrom(environment: Environment): Credentials {
  const accessKeyId = variable(environment, 'AWS_ACCESS_KEY_ID')
  const secretAccessKey = variable(environment, 'AWS_SECRET_ACCESS_KEY')
  if (accessKeyId === undefined || secretAccessKey === undefined) {
    throw misconfigured(
      'an archive on S3 needs the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. Profiles and instance roles are not supported',
    )
  }

  // These two are sent in headers, and the error for an invalid header would quote them.
  const sessionToken = variable(environment, 'AWS_SESSION_TOKEN')
  if (!isPrintable(accessKeyId)) throw misconfigured('AWS_ACCESS_KEY_ID must be one line of ASCII characters')
  if (!isPrintable(sessionToken ?? '')) throw misconfigured('AWS_SESSION_TOKEN must be one line of ASCII characters')

  return { accessKeyId, secretAccessKey, sessionToken }
}

export function regionFrom(environment: Environment): string {
  const region = variable(environment, 'AWS_REGION') ?? variable(environment, 'AWS_DEFAULT_REGION') ?? 'us-east-1'
  if (!/^[\w-]+$/.test(region)) throw misconfigured('AWS_REGION must be the name of a region, such as eu-west-1')
  return region
}

/** Returns the bucket's HTTP address, without a final slash. */
export function bucketUrlFrom(environment: Environment, bucket: string): string {
  for (const name of ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL']) {
    const endpoint = variable(environment, name)

    // Other servers get the bucket in the path, because a host name for each bucket needs wildcard DNS.
    if (endpoint !== undefined) return `${parseEndpoint(name, endpoint)}/${bucket}`
  }

  const region = regionFrom(environment)
  const host = `s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`

  // Amazon's wildcard certificate covers only one DNS label, so it does not match a bucket with dots.
  const isDnsLabel = /^[a-z\d-]+$/.test(bucket)
  return isDnsLabel ? `https://${bucket}.${host}` : `https://${host}/${bucket}`
}

function parseEndpoint(name: string, endpoint: string): string {
  const isValid = /^https?:\/\/[^@?#]+$/i.test(endpoint) && URL.canParse(endpoint)
  if (!isValid) throw misconfigured(`${name} must have the form https://HOST or http://HOST:PORT, without credentials`)
  return new URL(endpoint).href.replace(/\/+$/, '')
}

/** An empty variable counts as unset. Values are trimmed, because a secret from a file often ends with a newline. */
function variable(environment: Environment, name: string): string | undefined {
  const value = environment[name]?.trim()
  return value === '' ? undefined : value
}

function isPrintable(text: string): boolean {
  return /^[ -~]*$/.test(text)
}

function misconfigured(message: string): StoreError {
  return new StoreError('misconfigured', message)
}
