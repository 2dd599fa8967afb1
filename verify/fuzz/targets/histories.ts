import { readFileSync } from 'node:fs'
import {
  check,
  MalformedHistory,
  modelOf,
  parseHistories,
  verdictText,
  writeHistory,
} from '../../../packages/synod/src/history/index.ts'
import { accepts, checkRoundTrip, type Target, type Targets } from '../target.ts'
import { textTarget } from '../text.ts'

/** Processes a file as `synod check` does. The models validate the operations, so checking is part of decoding. */
function historyTarget(...corpus: readonly string[]): Target {
  const limits = { steps: 1000, milliseconds: Infinity, clock: () => 0 }
  return textTarget(corpus, (text) =>
    accepts(() => {
      for (const history of parseHistories(text)) {
        const model = modelOf(history)
        verdictText(check(history, model, limits), model, undefined)
        checkRoundTrip(writeHistory(history), (lines) => parseHistories(lines).map(writeHistory).join(''))
      }
    }, MalformedHistory),
  )
}

function firstLines(name: string): string {
  return readFileSync(`packages/synod/testdata/histories/${name}.jsonl`, 'utf8').split('\n', 12).join('\n')
}

/** One client's calls, each with its result. */
function sequential(model: string, ...calls: readonly (readonly [operation: object, result: unknown])[]): string {
  const events = calls.flatMap(([operation, result], i) => [
    { type: 'invoke' as const, time: 2 * i, client: 'a', operation },
    { type: 'ok' as const, time: 2 * i + 1, client: 'a', result },
  ])
  return writeHistory({ model, events })
}

export const historyTargets: Targets = {
  'history-json-lines': historyTarget(
    firstLines('register-right'),
    firstLines('appends-right'),
    sequential('queue', [{ type: 'enqueue', value: 1 }, null], [{ type: 'dequeue' }, 1]),
    sequential('store', [
      { type: 'put', key: 'k', value: 'v' },
      { type: 'put', revision: 2 },
    ]),
  ),
  'history-edn': historyTarget(String.raw`
    {:process 0, :type :invoke, :f :append, :key "k", :value "x\n", :time 1}
    {:process 1, :type :invoke, :f :get, :key "k", :value nil, :index 2}
    {:process 0, :type :ok, :f :append, :key "k", :value "x\n"}
    {:process 1, :type :ok, :f :get, :key "k", :value "x\n"}`),
  'history-jepsen': historyTarget(`
    INFO  jepsen.util - 0\t:invoke\t:write\t1
    INFO  jepsen.util - 1\t:invoke\t:cas\t[1 2]
    INFO  jepsen.util - 0\t:ok\t:write\t1
    INFO  jepsen.util - :nemesis\t:info\t:start\tnil
    INFO  jepsen.util - 1\t:info\t:cas\t:timed-out
    INFO  jepsen.util - 0\t:invoke\t:read\tnil
    INFO  jepsen.util - 0\t:ok\t:read\t2`),
  'history-cases': historyTarget(
    `[{"name":"a","model":"register","initial":0,"linearizable":true,"operations":[
      {"client":0,"call":0,"return":5,"op":"put","value":1},{"client":1,"call":2,"return":7,"op":"get","result":1}]}]`,
    `[{"name":"b","model":"set","initial":[],"operations":[
      {"client":0,"call":0,"return":5,"op":"put","value":1,"result":"unknown"},
      {"client":1,"call":6,"return":7,"op":"get","result":[1]}]}]`,
  ),
}
