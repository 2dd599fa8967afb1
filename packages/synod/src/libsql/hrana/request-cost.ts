/**
 * Estimates the memory that a request needs until it is answered, in bytes. The factors include garbage that is not
 * collected yet. They come from the scenario `memory` in verify/url.
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'
import { cachedLengthMax } from '../pages/sql/statement-cache.ts'
import { statementsIn } from '../../sqlite/statements/split-statements.ts'
import { tokenCountOf } from '../../sqlite/statements/sql-tokens.ts'
import { HttpError } from './access.ts'
import { inMebibytes, moreMemory, type Limits } from './limits.ts'
import { parseMessage, textsOf, type Endpoint, type Message } from './requests.ts'

/** A text is decoded, parsed, sent to a thread, and bound. */
const costPerByte = 4
/** For each bracket, comma and colon of the JSON. */
const costPerDelimiter = 40
/** This includes the reply, apart from its rows. A statement of a script has none. */
const costPerStatement = 800
const costPerScriptStatement = 200
/** SQLite's syntax tree and bytecode. Only one statement of a message has them at a time. */
const costPerToken = 50

/** A condition of the greatest allowed depth needs two levels for each of its own. */
const depthMax = 256

const quote = 0x22
const backslash = 0x5c

/** Throws `Malformed`, or an `HttpError` if the request can never fit. */
export function parseWithCost(
  endpoint: Endpoint,
  body: Uint8Array,
  limits: Limits,
): { message: Message; cost: number } {
  const jsonCost = costOfJson(body)
  checkFits(jsonCost, limits)

  const message = parseMessage(endpoint, body)
  const cost = jsonCost + costOfSql(message)
  checkFits(cost, limits)
  return { message, cost }
}

function checkFits(cost: number, { requestCost }: Limits): void {
  if (cost <= requestCost) return

  const problem = `the request needs about ${inMebibytes(cost)} of memory, but may have ${inMebibytes(requestCost)}`
  throw new HttpError(413, 'SQLITE_TOOBIG', `${problem}: split it into several, or ${moreMemory}`)
}

/** Returns the cost of parsing a body. Throws `Malformed` if it is nested too deeply. Other faults are left to the parser. */
export function costOfJson(body: Uint8Array): number {
  let delimiters = 0
  let depth = 0

  for (let at = 0; at < body.length; at++) {
    switch (body[at] as number) {
      case quote:
        at = endOfString(body, at)
        break
      case 0x5b: // [
      case 0x7b: // {
        if (++depth > depthMax) throw new Malformed(`the JSON has more than ${depthMax} levels of lists and objects`)
        delimiters++
        break
      case 0x5d: // ]
      case 0x7d: // }
        depth--
        break
      case 0x2c: // ,
      case 0x3a: // :
        delimiters++
        break
      default:
    }
  }
  return body.length * costPerByte + delimiters * costPerDelimiter
}

/** Returns the position of the closing quote, or one behind the body. */
function endOfString(body: Uint8Array, opening: number): number {
  for (let at = body.indexOf(quote, opening + 1); at >= 0; at = body.indexOf(quote, at + 1)) {
    let backslashes = 0
    while (body[at - 1 - backslashes] === backslash) backslashes++
    if (backslashes % 2 === 0) return at
  }
  return body.length
}

/** Returns what the SQL of a message adds to the cost of its JSON. */
export function costOfSql(message: Message): number {
  let bytes = 0
  let mostTokens = 0

  const noteTokens = (sql: string): void => {
    if (sql.length > cachedLengthMax) mostTokens = Math.max(mostTokens, tokenCountOf(sql))
  }
  const scripts = new Set<string | undefined>()

  for (const { sql, use } of textsOf(message)) {
    bytes += costPerStatement
    if (use === 'sequence') scripts.add(sql)
    else noteTokens(sql ?? '')
  }

  for (const script of scripts) {
    for (const sql of statementsIn(script ?? '')) {
      bytes += costPerScriptStatement
      noteTokens(sql)
    }
  }
  return bytes + mostTokens * costPerToken
}
