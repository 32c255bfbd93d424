# The service for Puma, which takes only the steps read, save, sleep, answer and die. What it obeys and writes: see doc.go.
require 'digest/sha2' # 'digest' would load it at its first use, which threads can do twice
require 'json'

def note(event, env, body)
  line = {
    event: event,
    key: env['HTTP_IDEMPOTENCY_KEY'],
    attempt: env['HTTP_DELIVERY_ATTEMPT'],
    unknown: env['HTTP_DELIVERY_OUTCOME_UNKNOWN'] == 'true',
    length: body.bytesize,
    sha256: Digest::SHA256.hexdigest(body),
    pid: Process.pid
  }
  File.write(ENV.fetch('JOURNAL'), "#{JSON.generate(line)}\n", mode: 'a')
end

def take_steps(env)
  body = ''
  answer = nil

  note('received', env, body)
  env.fetch('HTTP_RABBITMQ_HEADER_STEPS').split(', ').each do |step|
    case step.split(' ')
    in ['read'] then body = env['rack.input'].read
    in ['save'] then note('worked', env, body)
    in ['sleep', milliseconds] then sleep(Integer(milliseconds) / 1000.0)
    in ['answer', status, page] then answer = [Integer(status), {}, [File.read("#{page}.page")]]
    in ['die'] then Process.kill('KILL', Process.pid) if env['HTTP_DELIVERY_ATTEMPT'] == '1'
    end
  end
  note('ended', env, body)
  answer
end

run ->(env) { env['REQUEST_METHOD'] == 'POST' ? take_steps(env) : [200, {}, ['ready']] }
