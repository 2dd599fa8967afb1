/**
 * Interprets S3's error responses.
 *
 * @module
 */
import type { HttpResponse } from './http.ts'
import { textOf } from './xml.ts'

/** Why one attempt at a request has failed. */
export interface Refusal {
  /** S3's error code, such as `NoSuchKey`, if the server sent one. */
  readonly code?: string | undefined
  /** What happened, and what to do about it. It may quote the server. */
  readonly reason: string
  /** Whether the same request may succeed in a moment. */
  readonly isTransient: boolean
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

const checkEndpoint = 'Check that AWS_ENDPOINT_URL is the address of an S3 API'
const checkKeys = 'Check AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY'
const checkRegion = "Set AWS_REGION to the bucket's region"

const adviceByCode = new Map([
  ['AccessDenied', `${checkKeys}, and allow that key to list, read, write and delete the archive's objects`],
  ['AuthorizationHeaderMalformed', checkRegion],
  ['ExpiredToken', 'Renew AWS_SESSION_TOKEN and its keys'],
  ['InvalidAccessKeyId', `${checkKeys}. For a server other than Amazon's, set AWS_ENDPOINT_URL`],
  ['InvalidToken', 'Check AWS_SESSION_TOKEN'],
  ['NoSuchBucket', "Create the bucket, or correct the archive's URL"],
  ['PermanentRedirect', checkRegion],
  ['RequestTimeTooSkewed', "Correct this machine's clock"],
  ['SignatureDoesNotMatch', checkKeys],
])

/** Describes a response that has an error status, or an error in its body. */
export function refusalOf({ status, headers }: HttpResponse, xml: string): Refusal {
  const code = textOf(xml, 'Code')
  const isTransient = transientStatuses.has(status) || transientCodes.has(code ?? '')
  if (code === undefined) {
    const advice = isTransient ? '' : `. ${checkEndpoint}`
    return { reason: `the server responded with status ${status}${advice}`, isTransient }
  }

  const message = textOf(xml, 'Message')?.replace(/\.$/, '') ?? ''
  const region = headers['x-amz-bucket-region'] ?? textOf(xml, 'Region')
  const usualAdvice = adviceByCode.get(code)
  const advice =
    usualAdvice === checkRegion && region !== undefined ? `Set AWS_REGION to ${String(region)}` : usualAdvice

  const summary = `the server responded with ${code} (status ${status})${message === '' ? '' : `: ${message}`}`
  return { code, reason: advice === undefined ? summary : `${summary}. ${advice}`, isTransient }
}

/** Describes a successful response that lacks what S3 would have sent. It may have been cut off. */
export function incompleteResponse(lacking: string): Refusal {
  return { reason: `the response lacks ${lacking}. ${checkEndpoint}`, isTransient: true }
}
