import { chooseFrom } from '../caller.ts'
import type { UrlPlan } from './plan.ts'
import type { HttpRequest } from './server.ts'
import type { Chooser } from './statements.ts'

const wrongTokens = [{ authorization: '' }, { authorization: 'Bearer another-token' }]
/** Without tokens, a member serves only the programs on its own machine. */
const strangers = [{ origin: 'http://localhost' }, { host: 'another-host' }, { 'x-real-ip': 'another-host' }]

const damagedBatons = [
  { v: 0 },
  { v: 1, counters: '0 -1 0' },
  { v: 1, settings: { user_version: '1' } },
  { v: 1, settings: { recursive_triggers: "1'; --" } },
]

/** Returns the request with one flaw, for which a member must refuse all of it. */
export function invalidVariantOf(request: HttpRequest, { hasTokens }: UrlPlan, random: Chooser): HttpRequest {
  const text = Buffer.from(request.body).toString()
  const withText = (changed: string): HttpRequest => ({ ...request, body: Buffer.from(changed) })

  const headers = chooseFrom<HttpRequest['headers']>(random, hasTokens ? wrongTokens : strangers)
  const baton = Buffer.from(JSON.stringify(chooseFrom(random, damagedBatons))).toString('base64url')

  if (random.choose(12) === 0) return { ...request, method: 'OPTIONS', headers: { origin: 'https://other.example' } }
  if (random.choose(3) === 0) return { ...request, headers: { ...request.headers, ...headers } }

  return chooseFrom(random, [
    withText(text.replace(/"baton":[^,]+/, `"baton":"${baton}"`)),
    withText(text.slice(0, random.choose(text.length))),
    // The last request or step is invalid, and the valid ones before it must not run.
    withText(text.replace(/\](\}+)$/, ',{"type":"unknown"}]$1')),
  ])
}
