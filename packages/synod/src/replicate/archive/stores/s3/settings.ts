/**
 * Reads the S3 settings from the options, and otherwise from the `AWS_*` environment variables.
 *
 * @module
 */
import { aBoolean, aFunction, aString, type Rules } from '../../../../core/index.ts'
import { StoreError } from '../store.ts'

export type Environment = Readonly<Record<string, string | undefined>>

/** How an archive on S3 is reached. An archive in a directory ignores these. */
export interface S3Options {
  /**
   * Returns the keys, as the providers of the AWS SDK do. It is called again five minutes before their `expiration`, and
   * when the server refuses them. Default: `AWS_ACCESS_KEY_ID`, `AWS_SECRET_ACCESS_KEY` and `AWS_SESSION_TOKEN`.
   */
  readonly credentials?:
    | (() => Promise<{
        readonly accessKeyId: string
        readonly secretAccessKey: string
        readonly sessionToken?: string | undefined
        readonly expiration?: Date | undefined
      }>)
    | undefined
  /** The URL of a server other than Amazon's. Default: `AWS_ENDPOINT_URL_S3` or `AWS_ENDPOINT_URL`. */
  readonly endpoint?: string | undefined
  /** Default: `AWS_REGION`, `AWS_DEFAULT_REGION` or `us-east-1`. */
  readonly region?: string | undefined
  /** Whether the bucket is named in the path, and not in the host. Default: true for a server other than Amazon's. */
  readonly forcePathStyle?: boolean | undefined
}

export const s3Rules: Rules<S3Options> = {
  credentials: aFunction,
  endpoint: aString,
  region: aString,
  forcePathStyle: aBoolean,
}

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
      'an archive on S3 needs the environment variables AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY. For a role or a profile, set the option `archive.credentials`, and give the `synod` command --options',
    )
  }

  // These two are sent in headers, and the error for an invalid header would quote them.
  const sessionToken = variable(environment, 'AWS_SESSION_TOKEN')
  if (!isPrintable(accessKeyId)) throw misconfigured('AWS_ACCESS_KEY_ID must be one line of ASCII characters')
  if (!isPrintable(sessionToken ?? '')) throw misconfigured('AWS_SESSION_TOKEN must be one line of ASCII characters')

  return { accessKeyId, secretAccessKey, sessionToken }
}

export function regionFrom(environment: Environment, options: S3Options): string {
  const fromEnvironment = variable(environment, 'AWS_REGION') ?? variable(environment, 'AWS_DEFAULT_REGION')
  const region = options.region ?? fromEnvironment ?? 'us-east-1'

  const name = options.region === undefined ? 'AWS_REGION' : 'archive.region'
  if (!/^[\w-]+$/.test(region)) throw misconfigured(`${name} must be the name of a region, such as eu-west-1`)
  return region
}

/** Returns the bucket's HTTP address, without a final slash. */
export function bucketUrlFrom(environment: Environment, bucket: string, options: S3Options): string {
  const ownEndpoint = endpointFrom(environment, options)
  const endpoint = ownEndpoint ?? amazonsEndpoint(regionFrom(environment, options))

  // A host name for each bucket needs wildcard DNS, which a private server rarely has. And Amazon's wildcard
  // certificate covers only one DNS label, so it does not match a bucket with dots.
  const isDnsLabel = /^[a-z\d-]+$/.test(bucket)
  const isInPath = options.forcePathStyle ?? (ownEndpoint !== undefined || !isDnsLabel)
  if (isInPath) return `${endpoint}/${bucket}`

  const hasIpAddress = /^(?:[\d.]+|\[.*)$/.test(new URL(endpoint).hostname)
  if (hasIpAddress)
    throw misconfigured('with `forcePathStyle: false`, the endpoint must be a host name, not an IP address')
  return endpoint.replace('://', `://${bucket}.`)
}

function amazonsEndpoint(region: string): string {
  return `https://s3.${region}.amazonaws.com${region.startsWith('cn-') ? '.cn' : ''}`
}

function endpointFrom(environment: Environment, options: S3Options): string | undefined {
  if (options.endpoint !== undefined) return parseEndpoint('archive.endpoint', options.endpoint)

  for (const name of ['AWS_ENDPOINT_URL_S3', 'AWS_ENDPOINT_URL']) {
    const endpoint = variable(environment, name)
    if (endpoint !== undefined) return parseEndpoint(name, endpoint)
  }
  return undefined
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

export function isPrintable(text: string): boolean {
  return /^[ -~]*$/.test(text)
}

function misconfigured(message: string): StoreError {
  return new StoreError('misconfigured', message)
}
