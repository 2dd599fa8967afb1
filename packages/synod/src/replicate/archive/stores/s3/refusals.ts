/**
 * Interprets S3's error responses.
 *
 * @module
 */
import type { HttpResponse } from './http.ts'
import type { S3Options } from './settings.ts'
import { textOf } from './xml.ts'

/** Why one attempt at a request has failed. */
export interface Refusal {
  /** S3's error code, such as `NoSuchKey`, if the server sent one. */
  readonly code?: string | undefined
  /** What happened, and what to do about it. It may quote the server. */
  readonly reason: string
  /** Whether the same request may succeed in a moment. */
  readonly isTransient: boolean
  /** Whether it may succeed with other keys. */
  readonly isAboutKeys?: boolean
}

const transientStatuses = new Set([408, 429, 500, 502, 503, 504])

/** These also arrive with the status 200, 400 or 409. */
const transientCodes = new Set([
  'InternalError',
  'OperationAborted',
  'RequestTimeout',
  'ServiceUnavailable',
  'SlowDown',
])

/** These arrive with the status 400. Other refusals of keys have 403. */
const tokenCodes = new Set(['ExpiredToken', 'InvalidToken', 'TokenRefreshRequired'])

function endpointName({ endpoint }: S3Options): string {
  return endpoint === undefined ? 'AWS_ENDPOINT_URL' : '`archive.endpoint`'
}

function checkEndpoint(options: S3Options): string {
  return `Check that ${endpointName(options)} is the address of an S3 API`
}

/** The advice names the settings that are in use. `region` is the bucket's, if the server has sent it. */
function adviceFor(code: string, region: string | undefined, options: S3Options): string | undefined {
  const hasProvider = options.credentials !== undefined
  const checkProvider = 'Check the keys that `archive.credentials` returns'
  const checkKeys = hasProvider ? checkProvider : 'Check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'
  const regionName = options.region === undefined ? 'AWS_REGION' : '`archive.region`'
  const setRegion = `Set ${regionName} to ${region ?? "the bucket's region"}`

  const adviceByCode = new Map([
    ['AccessDenied', `${checkKeys}, and allow that key to list, read, write and delete the archive's objects`],
    ['AuthorizationHeaderMalformed', setRegion],
    ['ExpiredToken', hasProvider ? checkProvider : 'Renew AWS_SESSION_TOKEN and its keys'],
    ['InvalidAccessKeyId', `${checkKeys}. For a server other than Amazon's, set ${endpointName(options)}`],
    ['InvalidToken', hasProvider ? checkProvider : 'Check AWS_SESSION_TOKEN'],
    ['NoSuchBucket', "Create the bucket, or correct the archive's URL"],
    ['PermanentRedirect', setRegion],
    ['RequestTimeTooSkewed', "Correct this machine's clock"],
    ['SignatureDoesNotMatch', checkKeys],
  ])
  return adviceByCode.get(code)
}

/** Describes a response that has an error status, or an error in its body. */
export function refusalOf({ status, headers }: HttpResponse, xml: string, options: S3Options): Refusal {
  const code = textOf(xml, 'Code')
  const isTransient = transientStatuses.has(status) || transientCodes.has(code ?? '')
  if (code === undefined) {
    const advice = isTransient ? '' : `. ${checkEndpoint(options)}`
    return { reason: `the server responded with status ${status}${advice}`, isTransient }
  }

  const message = textOf(xml, 'Message')?.replace(/\.$/, '') ?? ''
  const region = headers['x-amz-bucket-region']?.toString() ?? textOf(xml, 'Region')
  const advice = adviceFor(code, region, options)
  const isAboutKeys = status === 403 || tokenCodes.has(code)

  const summary = `the server responded with ${code} (status ${status})${message === '' ? '' : `: ${message}`}`
  return { code, reason: advice === undefined ? summary : `${summary}. ${advice}`, isTransient, isAboutKeys }
}

/** Describes a successful response that lacks what S3 would have sent. It may have been cut off. */
export function incompleteResponse(lacking: string, options: S3Options): Refusal {
  return { reason: `the response lacks ${lacking}. ${checkEndpoint(options)}`, isTransient: true }
}
