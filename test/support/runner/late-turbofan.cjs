// `.ci/release` preloads this into the processes of its tests. Most of them live for seconds, in which V8's most
// thorough compiler pays only for the hottest code. So it waits for ten times as many calls as usual. A changed flag
// makes V8 reject its cached code, so the change waits until the program has loaded.
const v8 = process.getBuiltinModule('node:v8')
setTimeout(() => v8.setFlagsFromString('--invocation-count-for-turbofan=30000'), 1000).unref()
