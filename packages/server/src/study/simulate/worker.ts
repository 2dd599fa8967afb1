import { workerData } from 'node:worker_threads'
import { findProtocol } from './protocols.ts'
import { serve } from './serve.ts'
import type { ThreadData } from './tasks.ts'

// The program of each worker thread of `synod simulate`. It loads one protocol, and then serves the parent thread's
// tasks. `beats` is a counter that shows the parent that it is not hung.
//
// The code uses `then`, because the command is bundled as CommonJS, which has no top-level `await`. A rejection ends
// the thread, and the parent reports that.
const data = workerData as ThreadData

// The parent watches this thread from its first beat, and importing a user's protocol may already hang.
Atomics.add(data.beats, 0, 1)

void findProtocol(data.protocol).then((protocol) => serve(protocol, data))
