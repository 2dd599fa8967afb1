/**
 * Serves `GET /dump`. "Dumps" in ../README.md has the design.
 *
 * @module
 */
import { printable, type Logger } from '../../../core/index.ts'
import { loggableMessageOf } from '../../../runtime/loggable-errors.ts'
import { clientErrorOf } from '../../client/errors.ts'
import type { SqlSource } from '../../sql/source.ts'
import { httpErrorOf, statementErrorFrom } from '../errors.ts'
import type { Exchange } from '../exchange.ts'
import type { Traffic } from '../traffic.ts'
import { DumpReader } from './reader.ts'
import { scriptOf } from './script.ts'

/** Encoding this many characters takes about a millisecond. In between, the member does its other work. */
const pieceLength = 2 ** 16

/** Sends the whole response. If it fails before that has begun, it throws an `HttpError` instead. */
export async function sendDump(exchange: Exchange, source: SqlSource, traffic: Traffic, log: Logger): Promise<void> {
  const { response, ended } = exchange
  const reader = new DumpReader(source, traffic.quota)
  void ended.then(() => reader.close())

  const send = (text: string): Promise<void> => {
    if (!response.headersSent) response.writeHead(200, { 'content-type': 'text/plain; charset=utf-8' })
    return traffic.downloads.sendPiece(exchange, Buffer.from(text))
  }

  try {
    await reader.begin()

    for await (const texts of scriptOf(reader)) {
      for (const piece of piecesOf(texts)) if (!response.destroyed) await send(piece)
    }
    response.end()
  } catch (error) {
    if (response.destroyed) return

    const failure = statementErrorFrom(error, 'synod', log)
    if (!response.headersSent) throw httpErrorOf(failure)
    log.warn(`a dump has broken off: ${loggableMessageOf(clientErrorOf(error))}`)

    await send(endingAfter(failure.message))
    response.destroy()
  } finally {
    reader.close()
  }
}

function* piecesOf(texts: Iterable<string>): Generator<string> {
  let piece = ''

  for (const text of texts) {
    piece += text
    if (piece.length < pieceLength) continue

    yield piece
    piece = ''
  }
  if (piece !== '') yield piece
}

/** A client or a proxy may hide that the connection has broken. The last line is not SQL, so that loading fails. */
function endingAfter(reason: string): string {
  return `ROLLBACK; -- ${printable(reason)}\nTHIS_DUMP_IS_INCOMPLETE;\n`
}
