/** `npm run bench:long [-- part...] [--quick] [--rounds N] [--size BYTES]`. Parts: requests, growth. Exits 1 if kv misses a bar. */
import freshBuild from '../../support/runner/fresh-build.ts'
import {runParts} from '../parts.ts'
import {runGrowth} from './growth.ts'
import {runRequests} from './requests.ts'
import {requireValkey} from './valkey.ts'

await runParts('bench:long', {requests: runRequests, growth: runGrowth}, () => {
  requireValkey()
  freshBuild()
})
