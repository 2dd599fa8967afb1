// `synod healthcheck`. An image has one health check, whichever of the two servers its container runs.

import { once } from 'node:events'
import { get as httpGet, type IncomingMessage } from 'node:http'
import { get as httpsGet } from 'node:https'
import { CommandError, exitCodes, messageOf } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { printLine } from '../../terminal/output.ts'
import type { ClientOptions } from '../client.ts'
import { status } from '../cluster/status/status-command.ts'
import { servedAddress } from './served-address.ts'

export async function healthcheck(options: ClientOptions): Promise<number> {
  const address = servedAddress()
  if (address === undefined) return status(options)

  // The member's certificate may be named in a module, so its scheme is unknown. The wrong one fails at once.
  const signal = AbortSignal.timeout(parseTime(options.commandTimeout))
  const attempts = ['http', 'https'].map(async (scheme) => checkLiveness(`${scheme}://${address}/livez`, signal))

  try {
    const url = await Promise.any(attempts)
    printLine(`${url} responds`)
    return exitCodes.ok
  } catch (error) {
    const reasons = (error as AggregateError).errors.map(messageOf)
    const advice = 'If --options sets its address, give the container that address in SYNOD_HTTP_LISTEN too'
    throw new CommandError(`synod replicate serve does not respond: ${reasons.join('; ')}. ${advice}`)
  }
}

/** Returns the URL if it responds with the status 200. */
async function checkLiveness(url: string, signal: AbortSignal): Promise<string> {
  // The certificate is rarely valid for a local address, and the request has no secret to protect.
  const get = url.startsWith('https:') ? httpsGet : httpGet
  const request = get(url, { signal, agent: false, rejectUnauthorized: false })

  try {
    const [response] = (await once(request, 'response')) as [IncomingMessage]
    response.resume()

    if (response.statusCode !== 200) throw new Error(`status ${response.statusCode}`)
    return url
  } catch (cause) {
    const reason = signal.aborted ? 'timed out' : messageOf(cause).trim()
    throw new Error(`${url}: ${reason}`, { cause })
  }
}
