import { readTxnResponse, writeTxn } from 'synod/internal/wire'
import type { ResponseOp, TxnResponse } from 'synod/internal/wire'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { exitCodes } from '../../base/exit.ts'
import { readStandardInput } from '../../base/input.ts'
import { keyValueJson, printBytes, printJson, printLine } from '../../terminal/output.ts'
import { deletionJson } from './kv-commands.ts'

// `synod txn`: reads a transaction from standard input, runs it, and prints the result as etcdctl does, or as JSON.
// `client.change` makes a write, given the gRPC method, the request's encoder and the response's decoder.

export async function txn(options: ClientOptions): Promise<number> {
  if (process.stdin.isTTY) {
    process.stderr.write(
      'Enter comparisons, success operations and failure operations, separated by empty lines. Finish with Ctrl-D:\n',
    )
  }

  // The parser is loaded only here, so that the other commands start faster.
  const { parseTxn } = await import('./txn-text.ts')
  const request = parseTxn(await readStandardInput())
  const answer = await withClient(options, async (client) =>
    client.change('/etcdserverpb.KV/Txn', (out) => writeTxn(out, request), readTxnResponse),
  )

  if (options.json === true) printJson({ revision: answer.header.revision, ...txnJson(answer) })
  else printTxn(answer)
  return exitCodes.ok
}

function txnJson(answer: TxnResponse): object {
  return { succeeded: answer.succeeded, responses: answer.responses.map(operationJson) }
}

/** The JSON for the result of one operation in a transaction. */
function operationJson(result: ResponseOp): object {
  if (result === undefined) return {}

  if (result.type === 'put') return { put: result.prevKv === undefined ? {} : { prevKv: keyValueJson(result.prevKv) } }
  if (result.type === 'range')
    return { get: { count: result.count, more: result.more, kvs: result.kvs.map(keyValueJson) } }
  if (result.type === 'deleteRange') return { del: deletionJson(result) }
  return { txn: txnJson(result) }
}

/** Prints which branch has run, and then the result of each of its operations after an empty line. */
function printTxn(answer: TxnResponse): void {
  printLine(answer.succeeded ? 'SUCCESS' : 'FAILURE')
  for (const response of answer.responses) {
    printLine('')
    switch (response?.type) {
      case 'put':
        printLine('OK')
        if (response.prevKv !== undefined) printBytes(response.prevKv.key, response.prevKv.value)
        break
      case 'range':
        for (const kv of response.kvs) printBytes(kv.key, kv.value)
        break
      case 'deleteRange':
        printLine(String(response.deleted))
        for (const kv of response.prevKvs) printBytes(kv.key, kv.value)
        break
      case 'txn':
        printTxn(response)
        break
      case undefined:
        break
    }
  }
}
