/**
 * Sends the requests of the `synod` command to a member's URL. Each call is one request, which is never repeated.
 *
 * @module
 */
import { request as httpRequest, type IncomingMessage } from 'node:http'
import { request as httpsRequest } from 'node:https'
import { text } from 'node:stream/consumers'
import { messageOf, Rejected, Unknown } from '../../core/index.ts'
import type { SqlCell } from '../../replicate/admin/sql-access.ts'

export interface UrlEndpoint {
  /** It begins with `http:` or `https:`. */
  readonly url: URL
  readonly token: string | undefined
  /** Certificates and a key, in PEM format. */
  readonly tls: Readonly<Partial<Record<'ca' | 'cert' | 'key', string | undefined>>> | undefined
  /** How long it may take to connect, in milliseconds. */
  readonly dialTimeout: number
}

interface UrlRequest {
  readonly method: string
  readonly path: string
  readonly body?: string
}

export interface StepResult {
  readonly columns: readonly string[]
  readonly rows: readonly (readonly SqlCell[])[]
  readonly changes: number
}

/** One step has failed, and none has been applied. */
export class StepFailed extends Error {
  readonly step: number
  readonly code: string | undefined

  constructor({ message, code }: HranaError, step: number) {
    super(message)
    this.code = code
    this.step = step
  }
}

interface HranaError {
  readonly message: string
  readonly code?: string
}

interface HranaValue {
  readonly type: string
  readonly value?: string | number
  readonly base64?: string
}

interface HranaResult {
  readonly cols: readonly { readonly name: string }[]
  readonly rows: readonly (readonly HranaValue[])[]
  readonly affected_row_count: number
}

interface HranaBatch {
  readonly step_results: readonly (HranaResult | null)[]
  readonly step_errors: readonly (HranaError | null)[]
}

/** It has `results` with the status 200, and otherwise a `message`. */
interface HranaResponse {
  readonly message?: string
  readonly code?: string
  readonly results?: readonly { readonly error?: HranaError; readonly response?: { readonly result?: HranaBatch } }[]
}

/**
 * Runs each statement if the one before has succeeded, and rolls back after a failure. Only the last may commit.
 * Throws `StepFailed`, `Rejected` or `Unknown`.
 */
export async function runSteps(
  endpoint: UrlEndpoint,
  statements: readonly string[],
  signal: AbortSignal,
): Promise<StepResult[]> {
  const steps = statements.map((sql, at) => ({ stmt: { sql }, condition: at === 0 ? null : succeeded(at - 1) }))
  const rollback = { stmt: { sql: 'ROLLBACK' }, condition: { type: 'not', cond: succeeded(steps.length - 1) } }
  const requests = [{ type: 'batch', batch: { steps: [...steps, rollback] } }, { type: 'close' }]

  const request = { method: 'POST', path: '/v2/pipeline', body: JSON.stringify({ requests }) }
  const body = await send(endpoint, request, signal)
  const [first] = jsonIn(body)?.results ?? []
  if (first?.error !== undefined) throw unknown(first.error.message)

  const batch = first?.response?.result
  if (batch === undefined) throw noDatabase(endpoint)

  return statements.map((_, step) => {
    const result = batch.step_results[step]
    if (result !== null && result !== undefined) return resultOf(result)

    const error = batch.step_errors[step]
    if (error === null || error === undefined) throw unknown('the response lacks a result')
    throw error.code === 'SYNOD_OUTCOME_UNKNOWN' ? unknown(error.message) : new StepFailed(error, step)
  })
}

/** Returns the JSON of the response, which must have this field. Throws `Rejected` or `Unknown`. */
export async function requestObject(
  endpoint: UrlEndpoint,
  request: UrlRequest,
  field: string,
  signal: AbortSignal,
): Promise<object> {
  const response: object = Object(jsonIn(await send(endpoint, request, signal)))
  if (!(field in response)) throw noDatabase(endpoint)
  return response
}

function noDatabase({ url }: UrlEndpoint): Unknown {
  return unknown(`${url.href} has not responded as a database does: check the URL`)
}

function succeeded(step: number): object {
  return { type: 'ok', step }
}

export function rejected(message: string): Rejected {
  return new Rejected(message, { code: 'aborted' })
}

function unknown(message: string): Unknown {
  return new Unknown(message, { code: 'disconnected' })
}

/** Returns undefined for any other text, such as a proxy's error page. */
function jsonIn(body: string): HranaResponse | undefined {
  try {
    return JSON.parse(body) as HranaResponse
  } catch {
    return undefined
  }
}

/** Returns the body of a response with the status 200. A redirect is not followed, because it would get the token. */
async function send(endpoint: UrlEndpoint, request: UrlRequest, signal: AbortSignal): Promise<string> {
  const { status, body } = await exchange(endpoint, request, signal)
  if (status === 200) return body

  // A member's own message for an unknown path is meant for those who open its URL in a browser.
  const { message = 'check the URL, and the proxy if there is one', code } = jsonIn(body) ?? {}
  const reason =
    code === 'NOT_FOUND' ? "check the URL's path, and upgrade the member if it runs release 0.5.0" : message
  const advice = status === 401 ? '\nPass the token in --http-token-file or SYNOD_HTTP_TOKEN' : ''
  const problem = `${endpoint.url.href} has responded with the status ${status}: ${reason}${advice}`
  throw status >= 300 && status < 500 ? rejected(problem) : unknown(problem)
}

async function exchange(
  { url, token, tls, dialTimeout }: UrlEndpoint,
  { method, path, body }: UrlRequest,
  signal: AbortSignal,
): Promise<{ status: number; body: string }> {
  const isSecure = url.protocol === 'https:'
  const target = new URL(`${url.pathname.replace(/\/+$/, '')}${path}`, url)
  const headers = {
    'content-type': 'application/json',
    ...(token !== undefined && { authorization: `Bearer ${token}` }),
  }

  // With a new connection, a failure to connect proves that nothing was sent.
  const request = (isSecure ? httpsRequest : httpRequest)(target, {
    method,
    headers,
    agent: false,
    signal,
    ...tls,
  })
  const dialTimer = setTimeout(() => request.destroy(new Error(`no connection after ${dialTimeout} ms`)), dialTimeout)
  let isConnected = false

  request.on('socket', (socket) => {
    socket.once(isSecure ? 'secureConnect' : 'connect', () => {
      isConnected = true
      clearTimeout(dialTimer)
    })
  })

  try {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request.on('response', resolve).on('error', reject).end(body)
    })
    return { status: response.statusCode ?? 0, body: await text(response) }
  } catch (error) {
    if (isConnected) throw unknown(`the connection to ${url.href} has broken: ${messageOf(error)}`)
    throw rejected(`cannot connect to ${url.href}: ${whyUnreachable(error)}`)
  } finally {
    clearTimeout(dialTimer)
    request.destroy()
  }
}

function whyUnreachable(error: unknown): string {
  const { code = '' } = error as NodeJS.ErrnoException
  if (code === 'EPROTO' || code === 'ERR_SSL_WRONG_VERSION_NUMBER') return 'it does not speak TLS: use http:'
  if (/SELF_SIGNED|UNABLE_TO_/.test(code)) return `${messageOf(error)}: pass its CA's certificate in --cacert`

  // The error for a host with several addresses has no message.
  return messageOf(error) || code
}

function resultOf({ cols, rows, affected_row_count: changes }: HranaResult): StepResult {
  return { columns: cols.map(({ name }) => name), rows: rows.map((row) => row.map(cellOf)), changes }
}

function cellOf({ type, value, base64 = '' }: HranaValue): SqlCell {
  if (type === 'null') return null
  if (type === 'integer') return Number.isSafeInteger(Number(value)) ? Number(value) : { $integer: String(value) }
  if (type === 'float') return { $real: String(value) }

  // The protocol leaves the padding out.
  return type === 'blob' ? { $base64: Buffer.from(base64, 'base64').toString('base64') } : String(value)
}
