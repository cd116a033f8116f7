release, fault = File.read('public/release'), File.read('fault')
raise 'planted crash' if fault == 'crash'
run(lambda do |env|
  File.write("#{Dir.home}/posts", "#{env['QUERY_STRING']}\n", mode: 'a') if env['REQUEST_METHOD'] == 'POST'
  sleep 0.05
  [fault == '500' ? 500 : 200, env['PATH_INFO'] == '/long' ? { 'link' => 'a' * 9000 } : {}, [release]]
end)
