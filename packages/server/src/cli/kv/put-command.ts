import { readPutResponse, writePut } from 'synod/internal/wire'
import type { KeyValue, PutRequest } from 'synod/internal/store'
import { agreedPut } from './agreed-put.ts'
import { withClient } from '../client.ts'
import type { ClientOptions } from '../client.ts'
import { exitCodes, UsageError } from '../../base/exit.ts'
import { parseTime } from '../../config/options.ts'
import { readStandardBytes } from '../../base/input.ts'
import { putRequest } from './kv-requests.ts'
import type { PutFlags } from './kv-requests.ts'
import { keyValueJson, printBytes, printJson, printLine } from '../../terminal/output.ts'
import { printAgreement } from './kv-commands.ts'

// `synod put`, which kv-program.ts declares. It prints the response as etcdctl does (or as JSON), and returns the exit
// code. `client.change` makes a write, given the gRPC method, the request's encoder and the response's decoder.

export interface PutOptions extends ClientOptions, PutFlags {
  /** With PBFT: trust no single member, and verify the write with all of them. */
  readonly agree?: boolean
}

async function readValueFromStdin(): Promise<Uint8Array> {
  if (process.stdin.isTTY)
    throw new UsageError('the value is missing: give it as the second argument or on standard input')
  return readStandardBytes()
}

export async function put(key: string, value: string | undefined, options: PutOptions): Promise<number> {
  const fromArguments = putRequest(key, value, options)
  // `--ignore-value` keeps the key's current value, so it needs no new one.
  const needsStdin = value === undefined && !fromArguments.ignoreValue
  const request = needsStdin ? { ...fromArguments, value: await readValueFromStdin() } : fromArguments
  if (options.agree === true) return putWithAgreement(request, options)

  const answer = await withClient(options, async (client) =>
    client.change('/etcdserverpb.KV/Put', (out) => writePut(out, request), readPutResponse),
  )
  printPut(answer.header.revision, answer.prevKv, options)
  return exitCodes.ok
}

/** Prints the result of a put. `prevKv` is the key's previous state, if `--prev-kv` has asked for it. */
function printPut(revision: number, prevKv: KeyValue | undefined, options: PutOptions, extraJson: object = {}): void {
  if (options.json === true) {
    printJson({ revision, prevKv: prevKv && keyValueJson(prevKv), ...extraJson })
    return
  }

  printLine('OK')
  if (prevKv !== undefined) printBytes(prevKv.key, prevKv.value)
}

/** `put --agree`, which verifies the write with all members of a PBFT cluster. */
async function putWithAgreement(request: PutRequest, options: PutOptions): Promise<number> {
  if (request.ignoreValue || request.ignoreLease)
    throw new UsageError(
      '--agree verifies the written value and lease, so it cannot be used with --ignore-value or --ignore-lease',
    )

  const { written, previous, agreeing, asked } = await withClient(options, async (client) => {
    // The write may have to be tried at every member. So split the timeout into one share for each member, and one more
    // for the reads that verify the write.
    const timeoutPerMember = parseTime(options.commandTimeout) / (client.endpoints.length + 1)
    // Never ask for the previous value with the write, because one member's word on it cannot be trusted. `agreedPut`
    // reads that value from all members instead.
    return agreedPut(client, { ...request, prevKv: false }, timeoutPerMember)
  })

  printAgreement(agreeing, asked)
  printPut(written.modRevision, request.prevKv ? previous : undefined, options, { agreeing, asked })
  return exitCodes.ok
}
